// The health checks of advisories, pull policies and mirrors, on a complete registry.

import { deepEqual, equal, match } from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import test from "node:test";
import type { Finding } from "@sampan/env/health";
import { buildImage } from "@sampan/oci/testing";
import { debianLayer, npmLayer, osvRecord, writeFeed } from "@sampan/scanner/testing";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { setLocalName } from "../../base/settings/projects/local-names.store.ts";
import { mirroredNames } from "../../base/settings/projects/names.store.ts";
import { listOutdatedTags } from "../../content/lazy-pull/outdated-tags.store.ts";
import { inside, json, open } from "../../remote/routing/testing/routing-world.ts";
import { createAdvisories } from "../../security/advisories/advisories.job.ts";
import { readContents } from "../../security/advisories/advisory-writes.store.ts";
import { feedContents } from "../../security/advisories/tables.store.ts";
import { check, type ScanWorld, waitFor } from "../../security/scanning/testing/scan-world.ts";
import {
  advisories,
  type GateWorld,
  gateTest,
} from "../../security/vulnerability-policy/testing/gate-world.ts";

const dayMs = 86_400_000;
const healthPath = "/system/health?refresh=true";

function named({ findings }: { findings: Finding[] }, prefix: string): string[] {
  return findings
    .filter(({ check }) => check.startsWith(prefix))
    .map(({ severity, check, object }) => `${severity} ${check} ${object}`);
}

async function found(
  call: GateWorld["api"] | ScanWorld["call"],
  prefix: string,
): Promise<string[]> {
  return named((await call(`GET ${healthPath}`)).json, prefix);
}

check(
  "an old copy of the feed is a finding and a gap until the feed is live",
  async (world) => {
    const { call, feed, env } = world;
    const archive = join(feed, "npm", "all.zip");
    const status = async () => (await call("GET /system/advisories")).json.ecosystems[0];
    async function update() {
      await call("POST /system/advisories/update", { body: { ecosystems: ["npm"] } });
      await waitFor(env, async () => ["ok", "failed"].includes((await status()).state));
      return found(call, "advisories");
    }
    await writeFeed(feed, { npm: [] });
    deepEqual(await update(), ["warning advisories-update npm"]);

    await writeFeed(feed, { npm: advisories.map(osvRecord) });
    await utimes(archive, 0, new Date("2024-01-02"));
    deepEqual(await update(), ["error advisories-age npm"]);
    equal((await status()).stale, true);
    const image = await world.image([npmLayer("lodash", "4.17.21")]);
    equal((await world.scan(image)).severity, "Unknown");
    match(JSON.stringify((await world.report(image))?.coverage), /out of date.*2024-01-02/);

    const listChange = (ms: number) =>
      writeFile(join(feed, "modified_id.csv"), `${new Date(ms).toISOString()},Go/GO-1\n`);
    await listChange(env.clock.now() + 400 * dayMs);
    deepEqual(await update(), ["error advisories-age npm"]);
    await listChange(env.clock.now() - 10 * dayMs);
    deepEqual(await update(), ["warning advisories-age npm"]);
    await world.settle(image, ({ severity }) => severity === "None");
    await listChange(env.clock.now());
    deepEqual(await update(), []);
  },
  { loadsFeed: true },
);

async function passDays(world: GateWorld, days: number): Promise<void> {
  world.pass(days * dayMs);
  // The loop of a second process starts with a round, which saves the wait for the next one.
  const stop = new AbortController();
  const round = runLoops(world.env, [createAdvisories(world.env, world, {}).loop], stop.signal);
  stop.abort();
  await round;
}

gateTest("old data of release 0.4.0 denies pulls only 30 days after the upgrade", async (world) => {
  await world.push(buildImage([npmLayer("lodash", "4.17.21")]), "v1");
  await world.scan("v1");
  await world.setPolicy({ prevent_vul_strict_coverage: "true" });
  const { lastRead: _, position, ...rest } = await readContents(world.store, "npm");
  if (!position) throw new Error("the feed was not loaded");
  const old = { ...rest, position: { ...position, newestMs: 0, fullLoadMs: 0 } };
  await world.store.transact(async (transaction) => feedContents.put(transaction, "npm", old));
  await passDays(world, 0);
  await passDays(world, 29);
  equal(await world.pull("v1"), "allowed");
  deepEqual(await found(world.api, "advisories"), ["warning advisories-age npm"]);
  await passDays(world, 2);
  match(await world.pull("v1"), /npm advisories are out of date/);
});

gateTest(
  "with the feed off, data that grows old denies only under strict coverage",
  async (world) => {
    const { pull } = world;
    await world.push(buildImage([npmLayer("lodash", "4.17.21")]), "v1");
    await world.scan("v1");
    equal(await pull("v1"), "allowed");
    await passDays(world, 31);
    deepEqual(await found(world.api, "advisories"), ["error advisories-age npm"]);
    await world.setPolicy({ prevent_vul_strict_coverage: "false" });
    equal(await pull("v1"), "allowed");
    await world.setPolicy({ prevent_vul_strict_coverage: "true" });
    match(await pull("v1"), /npm advisories are out of date/);
  },
);

gateTest(
  "required signatures are a finding until they have a signer",
  async ({ api, setPolicy }) => {
    const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const key = {
      name: "ci",
      type: "key",
      public_key: publicKey.export({ type: "spki", format: "pem" }),
    };
    const expect = async (...findings: string[]) =>
      deepEqual(await found(api, "signatures"), findings);
    await expect();
    await setPolicy({ enable_content_trust_cosign: "true" });
    await expect("warning signatures-without-signer team cosign");
    await api("POST /projects/team/signers", key);
    await expect();
    await api("DELETE /projects/team/signers/ci");
    await expect("warning signatures-deny-all team cosign");
    await api("POST /projects/team/signers", key);
    await api("PUT /system/policies/minimums", {
      metadata: { enable_content_trust_cosign: "true" },
    });
    await expect("warning signatures-without-signer (minimums) cosign");
    await api("POST /system/signers", key);
    await expect();
    await setPolicy({ enable_content_trust: "true" });
    await expect("warning signatures-deny-all team notation");
  },
);

gateTest("a pulled image near its end of life is a finding", async (world) => {
  // The clock is set relative to the end of Debian 11, so the test does not depend on today's date.
  const offsetMs = Date.parse("2026-08-21") - Date.now();
  Object.assign(world.env.clock, { now: () => Date.now() + offsetMs });
  const fields = { modified: "2026-08-20T00:00:00Z" };
  await world.publish([{ id: "DSA-1", ecosystem: "Debian:11", name: "other", fields }], "Debian");
  await world.setPolicy({ prevent_vul_strict_coverage: "true" });
  await world.push(buildImage([debianLayer([{ name: "zlib", version: "1.2" }], "11")]), "v1");
  await world.scan("v1");
  deepEqual(await found(world.api, "image"), []);
  equal(await world.pull("v1"), "allowed");
  deepEqual(await found(world.api, "image"), ["warning image-end-of-life team/app"]);
  await world.setPolicy({ prevent_vul_strict_coverage: "false" });
  deepEqual(await found(world.api, "image"), []);
});

gateTest(
  "a TAG-esgz that a pipeline left behind is a finding until it is deleted",
  async (world) => {
    await world.setPolicy({ lazy_pull: "estargz" });
    for (const [index, tag] of ["v1", "v1-esgz", "v1"].entries()) {
      world.pass(1_000);
      await world.push(buildImage([npmLayer("app", `${index}.0.0`)]), tag);
    }
    await waitFor(world.env, async () => (await withSnapshot(world.store, listOutdatedTags))[0]);
    deepEqual(await found(world.api, "lazy"), []);
    world.pass(2 * 3_600_000);
    deepEqual(await found(world.api, "lazy"), ["warning lazy-tag-outdated team/app:v1-esgz"]);
    await world.api("DELETE /projects/team/repositories/app/artifacts/v1-esgz/tags/v1-esgz");
    deepEqual(await found(world.api, "lazy"), []);
  },
);

test("a project that hides a mirrored name has a finding until it has an override", async (context) => {
  const { api, store } = await open(context);
  const findings = async () => named(json(await api(200, "GET", healthPath)), "mirror");
  deepEqual(await findings(), []);
  await store.transact(async (transaction) => {
    await setLocalName(transaction, "corp", null);
    mirroredNames.put(transaction, "corp/db", true);
  });
  deepEqual(await findings(), ["warning mirror-shares-name corp"]);
  await api(200, "PUT", "/overrides?name=corp");
  deepEqual(await findings(), []);
});

test("a user's project has a finding once clients pull its namespace from Docker Hub", async (context) => {
  const { api, create, publish, push, resolve } = await open(context);
  const findings = async () => named(json(await api(200, "GET", healthPath)), "mirror");
  await create("team", { shared_name: true });
  await push("team/own", inside);
  deepEqual(await findings(), []);
  publish("team/db", inside);
  await resolve("team/db", "v1?ns=docker.io");
  deepEqual(await findings(), ["warning mirror-shares-name team"]);
  await api(200, "PUT", "/overrides?name=team");
  deepEqual(await findings(), []);
});

test("a repository that became public under Docker Hub's name has a finding", async (context) => {
  const { api, create, publish, push } = await open(context);
  const findings = async () => named(json(await api(200, "GET", healthPath)), "mirror");
  await create("team", { shared_name: true, public: false });
  for (const name of ["db", "own"]) await push(`team/${name}`, inside);
  publish("team/db", inside);
  await api(200, "PUT", "/projects/team", { public: true });
  deepEqual(await findings(), ["warning mirror-shares-name team/db"]);
  await api(200, "PUT", "/overrides?name=team/db");
  deepEqual(await findings(), []);
});
