import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { type Config, readFlags, resolveConfig } from "./config.ts";
import { type KvConfig, kvSettings, resolveKvConfig } from "./kv-config.ts";
import { unusedByPd, unusedByRegistry, unusedByStore, unusedBySupernode } from "./unused.ts";

function config(flags: Record<string, string>): Config {
  const resolved = resolveConfig([readFlags(flags)]);
  ok(resolved.ok);
  return resolved.value.config;
}

function kvConfig(flags: Record<string, string>): KvConfig {
  const resolved = resolveKvConfig([readFlags(flags, kvSettings)]);
  ok(resolved.ok);
  return resolved.value.config;
}

const names = (warnings: readonly string[]) => warnings.map((warning) => warning.split(" ")[2]);

test("the defaults cause no warning in any role", () => {
  deepEqual(unusedByRegistry(config({ supernodeListen: "off" }), false), []);
  deepEqual(unusedBySupernode(config({})), []);
  deepEqual(unusedByStore(kvConfig({ pd: "localhost:1" })), []);
  deepEqual(unusedByPd(kvConfig({})), []);
});

test("registry and supernode settings are reported where that part does not run", () => {
  const both = config({ supernodeCache: "1G", gcGrace: "1h" });
  deepEqual(unusedByRegistry(both, true), []);
  deepEqual(unusedByRegistry(both, false), [
    "the setting supernodeCache has no effect: this process runs no supernode",
  ]);
  deepEqual(names(unusedByRegistry({ ...both, supernodeListen: null }, true)), ["supernodeCache"]);
  deepEqual(names(unusedBySupernode(both)), ["gcGrace"]);
});

test("a supernode uses the tokens and rights of its preheat port", () => {
  const rights = config({ controlTokenFile: "token", preheatManagesNodes: "true" });
  deepEqual(names(unusedBySupernode(rights)), ["controlTokenFile", "preheatManagesNodes"]);
  deepEqual(unusedBySupernode({ ...rights, preheatListen: { host: "::1", port: 1 } }), []);
});

test("the access log is reported if the log level hides it", () => {
  deepEqual(unusedByRegistry(config({ accessLog: "true" }), true), []);
  const hidden = config({ accessLog: "true", logLevel: "warn" });
  deepEqual(names(unusedByRegistry(hidden, true)), ["accessLog"]);
});

test("local cache sizes are reported if the storage is remote", () => {
  const caches = { cacheSize: "1G", blobPageCache: "1G" };
  deepEqual(unusedByRegistry(config(caches), true), []);
  const remote = config({ ...caches, store: "tikv://pd:1", blobs: "s3://images" });
  deepEqual(names(unusedByRegistry(remote, true)), ["cacheSize", "blobPageCache"]);
});

test("store and PD settings are reported where that part does not run", () => {
  const both = { replicas: "5", labels: "zone=a" };
  deepEqual(unusedByStore(kvConfig(both)), []);
  deepEqual(names(unusedByStore(kvConfig({ ...both, pd: "localhost:1" }))), ["replicas"]);
  deepEqual(names(unusedByPd(kvConfig({ ...both, cacheSize: "1GiB" }))), ["cacheSize"]);
  const joining = kvConfig({ join: "localhost:1", initialCluster: "pd=localhost:2" });
  deepEqual(names(unusedByPd(joining)), ["initialCluster"]);
});

test("a split size above the region limit is reported only if it was set", () => {
  deepEqual(unusedByStore(kvConfig({ regionMaxSize: "1M" })), []);
  deepEqual(names(unusedByStore(kvConfig({ regionSplitSize: "1G" }))), ["regionSplitSize"]);
});
