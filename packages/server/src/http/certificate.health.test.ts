import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { certificateExpiry } from "./certificate.health.ts";
import { createCertificateReload } from "./certificate-reload.ts";
import { makeKeyPair } from "./testing/certificate.ts";

test("an expiring certificate is a finding until its successor is served", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "sampan-expiry-"));
  t.after(() => rm(directory, { recursive: true }));
  const files = { certificate: join(directory, "crt"), key: join(directory, "key") };
  const pair = makeKeyPair({ name: "a", years: [2020, 2030] });
  const reload = createCertificateReload(createSimulatedWorld(1).env, {
    files,
    pair,
    replace() {},
  });
  async function shownOn(date: string): Promise<string> {
    const deps = { clock: { now: () => Date.parse(date) }, certificate: reload };
    return (await certificateExpiry.run(deps, t.signal))[0]?.message ?? "";
  }
  assert.match(await shownOn("2019-12-01"), /not valid before/);
  assert.equal(await shownOn("2029-12-01"), "");
  assert.match(await shownOn("2029-12-29"), /expires in 3 days/);
  const renewed = makeKeyPair({ name: "a" });
  await writeFile(files.certificate, renewed.certificate);
  await reload.reload();
  assert.match(await shownOn("2030-01-02"), /expired on/);
  await writeFile(files.key, renewed.key);
  await reload.reload();
  assert.equal(await shownOn("2030-01-02"), "");
});
