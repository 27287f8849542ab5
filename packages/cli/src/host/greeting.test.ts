// The commands in the greeting must work when they are copied.

import { equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { type Config, readFlags, resolveConfig, type SettingName } from "@sampan/server/config";
import { passwordBox, welcome } from "./greeting.ts";

function config(flags: Partial<Record<SettingName, string>> = {}): Config {
  const resolved = resolveConfig([readFlags(flags)]);
  if (!resolved.ok) throw new Error(resolved.error.join());
  return resolved.value.config;
}

const ready = {
  version: "1.2.3",
  listen: { host: "127.0.0.1", port: 5000 },
  adminListen: { host: "127.0.0.1", port: 5001 },
  dataDirectory: "/srv/sampan",
  supernode: null,
};

test("the password stands in a box alone on its line", () => {
  const lines = passwordBox("secret-word", "/srv/sampan", "/opt/bin/sampan").trim().split("\n");
  equal(new Set(lines.map((line) => [...line].length)).size, 1);
  ok(lines.some((line) => /^│\s+secret-word\s+│$/.test(line)));
  ok(
    lines.some((line) =>
      line.includes("/opt/bin/sampan user reset-password admin --data /srv/sampan"),
    ),
  );
});

test("the message says where the web portal is", () => {
  match(welcome(ready, config(), "sampan"), /:5000\n {2}web portal +open the same address/);
});

test("podman and skopeo get the flags for plain HTTP", () => {
  const text = welcome(ready, config(), "/opt/bin/sampan");
  match(text, /^ {2}registry +http:\/\/127\.0\.0\.1:5000$/m);
  match(text, /^ {2}data +\/srv\/sampan$/m);
  match(text, /podman login --tls-verify=false -u admin 127\.0\.0\.1:5000$/m);
  match(text, /podman push --tls-verify=false 127\.0\.0\.1:5000\/library\/alpine:3$/m);
  match(text, /skopeo copy --dest-tls-verify=false --dest-creds admin:PASSWORD/);
  match(text, / \/opt\/bin\/sampan login -u admin http:\/\/127\.0\.0\.1:5000$/m);
  match(text, /Stop with Ctrl-C\./);
});

test("behind a proxy with TLS its name is used as it is", () => {
  const text = welcome(ready, config({ externalUrl: "https://r.example.com" }), "/opt/bin/sampan");
  match(text, /podman push r\.example\.com\/library\/alpine:3$/m);
  ok(!text.includes("tls-verify"));
});

test("the external URL takes precedence over the certificate's name", () => {
  const withTls = { ...ready, tlsUrl: "https://internal.test:5000" };
  const text = welcome(withTls, config({ externalUrl: "https://r.example.com" }), "sampan");
  match(text, /^ {2}registry +https:\/\/r\.example\.com$/m);
});

test("every address of the machine includes the one to try it on", () => {
  const everywhere = { ...ready, listen: { host: "0.0.0.0", port: 5000 }, adminListen: null };
  const text = welcome(everywhere, config(), "/opt/bin/sampan");
  match(text, /http:\/\/127\.0\.0\.1:5000$/m);
  match(text, /admin port +off$/m);
});

test("without authentication the greeting has no login step", () => {
  const text = welcome(ready, config({ auth: "none" }), "/opt/bin/sampan");
  ok(!/login|creds|PASSWORD/.test(text));
});

test("other machines join with one line, which holds the token", () => {
  const supernode = { address: "r.example:8002", createToken: () => "join_secret" };
  match(
    welcome({ ...ready, supernode }, config(), "/opt/bin/sampan"),
    /^ {2}sampan agent join r\.example:8002 --token join_secret$/m,
  );
});
