import { deepEqual, equal } from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { followSystemCas } from "./system-cas.ts";

const pem = (body: string) => `-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----`;

test("a changed bundle of CAs is read again, unless it is half written or missing", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "sampan-cas-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const [bundle, none] = [join(directory, "extra.pem"), join(directory, "none")];
  writeFileSync(bundle, pem("old"));
  const variables = { NODE_EXTRA_CA_CERTS: bundle, SSL_CERT_FILE: none, SSL_CERT_DIR: none };
  const follow = followSystemCas();
  const read = () => follow(variables);
  const trusted = () => ["old", "newer"].filter((body) => read().cas.includes(pem(body)));
  const first = read();
  equal(read(), first);
  writeFileSync(bundle, pem("newer").slice(0, 35));
  deepEqual(trusted(), ["old"]);
  rmSync(bundle);
  deepEqual(trusted(), ["old"]);
  writeFileSync(bundle, pem("newer"));
  deepEqual(trusted(), ["newer"]);
});
