// Single attempts against servers on loopback.

import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { once } from "node:events";
import test from "node:test";
import type { Env } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { createAddressGuard } from "../../base/http/address-guard.ts";
import { attemptMsMax } from "./delivery.core.ts";
import type { Format } from "./policy.core.ts";
import { post } from "./request.ts";
import { startReceiver } from "./testing/receiver.ts";

const realEnv = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });

function attempt(
  address: string,
  mayReach = (_: string) => true,
  env: Env = realEnv,
  format: Format = "Default",
) {
  const message = { uuid: "id", contentType: "application/json", body: "{}" };
  const request = {
    ...message,
    address,
    format,
    skipCertVerify: false,
    authHeader: "t",
    secret: "s",
  };
  return post(env, request, { mayReach, signal: new AbortController().signal });
}

test("the guard refuses loopback as an address and as a name, also with a proxy set", async (t) => {
  const target = await startReceiver(t);
  const proxy = await startReceiver(t);
  const environment = process.env;
  t.after(() => {
    process.env = environment;
  });
  for (const variables of [{}, { http_proxy: proxy.url }]) {
    process.env = variables;
    for (const host of ["127.0.0.1", "localhost", "[::ffff:127.0.0.1]"]) {
      const { message } = await attempt(`http://${host}:${target.port}/`, createAddressGuard([]));
      match(message, /is not a public address; .*SAMPAN_WEBHOOK_ALLOW/);
    }
  }
  deepEqual([target.received, proxy.received], [[], []]);
});

test("a redirect is checked again, and takes no credentials to another origin", async (t) => {
  const other = await startReceiver(t);
  const first = await startReceiver(t, (response, { path }) => {
    const location = { "/a": "/b", "/b": other.url, "/loop": "/loop" }[path] ?? other.url;
    response.writeHead(path === "/moved" ? 302 : 307, { location }).end();
  });
  let checks = 0;
  const refused = await attempt(`${first.url}/b`, () => checks++ === 0);
  match(refused.message, new RegExp(`:${other.port} is not a public address`));
  match((await attempt(`${first.url}/moved`)).message, /status 302: only a redirect with 307/);
  match((await attempt(`${first.url}/loop`)).message, /more than 5 redirects/);
  equal(other.received.length, 0);

  equal((await attempt(`${first.url}/a`)).outcome, "success");
  const seen = [first.received.at(-1), other.received[0]].map((each) => [
    each?.body,
    each?.headers.authorization,
    each?.headers["x-sampan-signature-256"] !== undefined,
  ]);
  deepEqual(seen, [
    ["{}", "t", true],
    ["{}", undefined, false],
  ]);
});

test("an endless response is cut off after its status, and nothing of it is reported", async (t) => {
  let closed: Promise<unknown> = Promise.resolve();
  const { url } = await startReceiver(t, (response) => {
    closed = once(response, "close");
    response.writeHead(503, "internal detail", { "retry-after": "7" }).write("internal detail");
  });
  const message = "the target answered with status 503";
  deepEqual(await attempt(url), {
    outcome: "unavailable",
    message,
    retryAfterMs: 7_000,
    isThrottled: true,
  });
  await closed;
});

test("a target that hangs fails the attempt at its deadline", async (t) => {
  let expire = () => {};
  const clock: Env["clock"] = Object.create(realEnv.clock);
  clock.timer = (ms, fire) => {
    if (ms === attemptMsMax) expire = fire;
    return { cancel() {} };
  };
  const { url } = await startReceiver(t, () => expire());
  const { outcome, message } = await attempt(url, undefined, { ...realEnv, clock });
  deepEqual([outcome, message], ["unavailable", `${url} did not answer within 10 s`]);
});

test("an error names neither the path of the address nor what the server sent", async (t) => {
  const { url } = await startReceiver(t, (response) => response.socket?.end("SSH-2.0-hidden\r\n"));
  const { outcome, message } = await attempt(`${url}/hidden?hidden`);
  equal(outcome, "unavailable");
  doesNotMatch(message, /hidden/);
});

test("an error inside a chat's 200 is a failure, and its text is not stored", async (t) => {
  const teams = "Webhook message delivery failed with error: Microsoft Teams endpoint returned";
  const outcomes = {
    "": "success",
    "1": "success",
    ok: "success",
    '{"ok":true,"error":null,"text":"the backup failed"}': "success",
    [`{"text":"the backup failed${" ".repeat(100_000)}"}`]: "success",
    [`${teams} HTTP error 429 with ContextId secret`]: "unavailable",
    [`${teams} HTTP error 503 with ContextId secret`]: "unavailable",
    [`${teams} HTTP error 413 with ContextId secret`]: "rejected",
    "Summary or Text is required.": "rejected",
    channel_is_archived: "rejected",
    '{"ok":false,"error":"ratelimited"}': "unavailable",
    '{"ok":false,"error":"secret"}': "rejected",
  };
  const bodies = Object.keys(outcomes);
  const { url } = await startReceiver(t, (response, { path }) => {
    response.end(bodies[Number(path.slice(1))]);
  });
  for (const [index, expected] of Object.values(outcomes).entries()) {
    const { outcome, message } = await attempt(`${url}/${index}`, undefined, realEnv, "Teams");
    equal(outcome, expected, bodies[index]);
    doesNotMatch(message, /secret/);
    equal((await attempt(`${url}/${index}`)).outcome, "success");
  }
});

test("Retry-After may be a date", async (t) => {
  const headers = { date: new Date(0).toUTCString(), "retry-after": new Date(9_000).toUTCString() };
  const { url } = await startReceiver(t, (response) => response.writeHead(429, headers).end());
  equal((await attempt(url)).retryAfterMs, 9_000);
});
