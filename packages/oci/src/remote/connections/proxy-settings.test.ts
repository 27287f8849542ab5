// Which proxy the environment selects for a URL. Nothing is sent.

import assert from "node:assert/strict";
import test from "node:test";
import { proxyFor } from "./proxy-settings.ts";

async function chosen(variables: Record<string, string>, url: string): Promise<string | null> {
  const before = process.env;
  process.env = variables;
  try {
    return (await proxyFor(new URL(url)))?.url.href ?? null;
  } finally {
    process.env = before;
  }
}

test("the URL's scheme selects the variable, and lower case wins", async () => {
  const both = { HTTPS_PROXY: "http://s.test:1", HTTP_PROXY: "https://user:secret@p.test:2" };
  assert.equal(await chosen(both, "https://r.test"), "http://s.test:1/");
  assert.equal(await chosen(both, "http://r.test"), "https://p.test:2/");
  const lower = { ...both, https_proxy: "l.test:3" };
  assert.equal(await chosen(lower, "https://r.test"), "http://l.test:3/");
  assert.equal(await chosen({ HTTP_PROXY: "p.test:2" }, "https://r.test"), null);
  assert.equal(await chosen({ ALL_PROXY: "socks5://p.test:2" }, "https://r.test"), null);
});

test("loopback and the entries of NO_PROXY are not proxied", async () => {
  const rows: [noProxy: string, host: string, isDirect: boolean][] = [
    ["", "localhost:5000", true],
    ["", "a.localhost", true],
    ["", "127.8.0.1", true],
    ["", "[::1]", true],
    ["", "[::ffff:127.0.0.1]", true],
    ["", "localhost.r.test", false],
    ["*", "r.test", true],
    ["a.test, R.test", "r.test", true],
    ["r.test", "eu.r.test", true],
    ["r.test", "other.test", false],
    [".r.test", "eu.r.test", true],
    [".r.test", "r.test", false],
    ["r.test:443", "eu.r.test", true],
    ["r.test:5000", "r.test", false],
    ["192.0.2.0/25", "192.0.2.7:5000", true],
    ["192.0.2.0/25", "192.0.2.200", false],
    ["192.0.2.0/99,,/", "192.0.2.7", false],
    ["2001:db8::/32", "[2001:db8::7]", true],
    ["2001:db8::7", "[2001:db8::7]", true],
  ];
  for (const [noProxy, host, isDirect] of rows) {
    for (const name of ["NO_PROXY", "no_proxy"]) {
      const proxy = await chosen({ HTTPS_PROXY: "p.test:1", [name]: noProxy }, `https://${host}`);
      assert.equal(proxy === null, isDirect, `${name}=${noProxy} ${host}`);
    }
  }
});

test("a SOCKS proxy is ignored with one warning, which omits its value", async (context) => {
  const warned = context.mock.method(process, "emitWarning", () => undefined);
  for (const value of ["socks5://u:secret@p.test", "SOCKS5H://p.test:1080"]) {
    assert.equal(await chosen({ HTTPS_PROXY: value }, "https://r.test"), null);
  }
  assert.deepEqual(
    warned.mock.calls.map((call) => call.arguments),
    [["HTTPS_PROXY is ignored, because SOCKS proxies are not supported"]],
  );
});

test("an invalid variable is reported without its value", async () => {
  const values = ["ftp://u:secret@p.test", "http://u:secret@", "u:secret%@p", "secret:1/x@p.test"];
  for (const value of values) {
    await assert.rejects(chosen({ HTTPS_PROXY: value }, "https://r.test"), (error: Error) => {
      assert.match(error.message, /^HTTPS_PROXY is invalid/);
      assert.doesNotMatch(`${error.stack} ${error.cause}`, /secret/);
      return true;
    });
  }
});
