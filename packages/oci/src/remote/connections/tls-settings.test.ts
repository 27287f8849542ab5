import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createContextFor } from "./tls-settings.ts";

test("a directory that has become invalid keeps its last context for a minute, and no longer", (t) => {
  const certDir = mkdtempSync(join(tmpdir(), "sampan-certs-"));
  t.after(() => rmSync(certDir, { recursive: true }));
  let nowMs = 0;
  const contextFor = createContextFor({ monotonic: () => nowMs }, { certDir });
  const url = new URL("https://registry.test");
  const first = contextFor(url);
  writeFileSync(join(certDir, "client.cert"), "");
  for (nowMs = 20_000; nowMs <= 80_000; nowMs += 20_000) assert.equal(contextFor(url), first);
  assert.throws(() => contextFor(url), /client\.cert/);
});
