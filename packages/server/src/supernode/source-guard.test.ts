import { deepEqual, equal, ok } from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createClusterKeys, newKeysMark, openCluster } from "@sampan/p2p/identity";
import { readFlags, resolveConfig, type SettingName } from "../config/config.ts";
import { readBackupFiles } from "../data-directory/backup-files.ts";
import { writeFormat } from "../data-directory/data-directory.ts";
import { createSwarmMonitor } from "../roles/swarm-monitor.ts";
import { createSourceGuard, isUpgradedCluster, type SourceGuard } from "./source-guard.ts";

const stream = { write: () => undefined };
const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
const loopback = ["127.0.0.1", "127.9.9.9", "0.0.0.0", "::1", "::", "::ffff:127.0.0.1"];
const inNetwork = ["10.1.0.1", "::ffff:10.1.0.1", "64:ff9b::a01:1"];
const internal = [...inNetwork, "192.168.0.1", "100.64.0.1", "fd00::1"];
const host = "a.test:443";

type Flags = Partial<Record<SettingName, string>>;

function guardOf(flags: Flags, { isUpgraded = false, listen = "" } = {}): SourceGuard {
  const resolved = resolveConfig([readFlags(flags)]);
  if (!resolved.ok) throw new Error(resolved.error.join());
  const { config } = resolved.value;
  return createSourceGuard(env, { config, isUpgraded, listen: { host: listen, port: 8002 } });
}

test("a supernode reads a private address only if a setting lists it", () => {
  const all = [...internal, ...loopback];
  const cases: [guard: SourceGuard, registries: string[], files: string[]][] = [
    [guardOf({}), [], []],
    [guardOf({ privateSources: "a.test:5000,b.test", plainHttp: "a.test:80" }), [], []],
    [guardOf({ privateSources: "10.1.0.0/16" }), inNetwork, inNetwork],
    [guardOf({ privateSources: "A.test" }), all, all],
    [guardOf({ privateSources: "any" }), all, internal],
    [guardOf({ plainHttp: host }), all, internal],
    [guardOf({ upstreams: "docker.io=a.test/hub" }), all, internal],
    [guardOf({ sources: "b.test" }), all, internal],
    [guardOf({ sources: "localhost:8000" }), all, all],
    [guardOf({}, { listen: "127.0.0.1" }), all, all],
    [guardOf({ privateSources: "auto,b.test" }, { isUpgraded: true }), all, internal],
    [guardOf({ privateSources: "none" }, { isUpgraded: true }), [], []],
  ];
  const addresses = ["2600::1", ...all, "fe80::1"];
  for (const [index, [guard, ...expected]] of cases.entries()) {
    const reached = [guard.mayReachRegistry, guard.mayReachFile].map((mayReach) =>
      addresses.filter((address) => mayReach(address, host)),
    );
    deepEqual(
      reached,
      expected.map((each) => ["2600::1", ...each]),
      `case ${index}`,
    );
  }
  for (const privateSources of ["10.0.0.0/33", "https://a.test", "a.test/8"])
    equal(resolveConfig([readFlags({ privateSources })]).ok, false, privateSources);
});

test("a finding names the unlisted hosts, and its remedy clears it", async () => {
  const findingsOf = async (guard: SourceGuard) => {
    guard.mayReachFile("10.1.0.1", host);
    const { allowed, hosts } = guard.unlisted();
    const supernodes = [
      { address: "s:1", allows_unlisted_sources: allowed, unlisted_sources: hosts },
    ];
    const view = () => ({
      supernodes,
      nodes: [],
      unreachable: [],
      caExpiresMs: Number.POSITIVE_INFINITY,
    });
    return (await createSwarmMonitor(env, view, "").report()).findings;
  };
  for (const isUpgraded of [true, false]) {
    const [finding] = await findingsOf(guardOf({}, { isUpgraded }));
    equal(finding?.check, isUpgraded ? "swarm-private-network-open" : "swarm-source-refused");
    const [, privateSources = ""] = /--private-sources (.*)`/.exec(finding?.remedy ?? "") ?? [];
    const guard = guardOf({ privateSources }, { isUpgraded });
    deepEqual(await findingsOf(guard), []);
    ok(guard.mayReachFile("10.1.0.1", host));
  }
});

test("a cluster is an upgraded one if its data directory or its keys are old", async (context) => {
  const path = await mkdtemp(join(tmpdir(), "sampan-sources-"));
  context.after(() => rm(path, { recursive: true }));
  const keys = join(path, "keys");
  const data = { path, cluster: join(path, "cluster") };
  await createClusterKeys(env, keys);
  await openCluster(env, data.cluster);
  for (const version of ["0.4.0", "0.5.0", "0.10.0"]) {
    await writeFormat({ holds: "data", path, version });
    equal(await isUpgradedCluster(data, keys), version === "0.4.0");
  }
  await rm(join(keys, newKeysMark));
  deepEqual(
    [await isUpgradedCluster(data, keys), await isUpgradedCluster(data, null)],
    [true, false],
  );

  // A restore, or a copy for another supernode, puts the keys into a new data directory.
  ok((await readBackupFiles(data)).some((file) => file.path === `cluster/${newKeysMark}`));
  await rm(join(data.cluster, newKeysMark));
  await openCluster(env, data.cluster);
  ok(await isUpgradedCluster(data, null));
});
