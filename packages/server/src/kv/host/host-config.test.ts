import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { readFlags } from "../../config/config.ts";
import { type KvConfig, kvSettings, resolveKvConfig } from "../../config/kv-config.ts";
import { configOfSibling, withHostLabel } from "./host-config.ts";

const resolve = (flags: Readonly<Record<string, string>>) =>
  resolveKvConfig([readFlags(flags, kvSettings)]);

function configOf(flags: Readonly<Record<string, string>>): KvConfig {
  const resolved = resolve(flags);
  ok(resolved.ok);
  return withHostLabel(resolved.value.config);
}

const labelsOf = ({ labels }: KvConfig) => labels.map(({ key, value }) => `${key}=${value}`).join();

test("a further store takes the next ports, and names its host and first store", () => {
  const flags = { storeAddress: "kv-1.test:30000", statusListen: "127.0.0.1:9000" };
  const first = { id: 7, pd: [{ host: "pd.test", port: 2379 }] };
  const third = configOfSibling(configOf({ stores: "3", labels: "zone=a", ...flags }), 3, first);
  const ports = [third.storeListen, third.storeAddress, third.statusListen];
  deepEqual(ports, [
    { host: "127.0.0.1", port: 20162 },
    { host: "kv-1.test", port: 30002 },
    { host: "127.0.0.1", port: 9002 },
  ]);
  equal(labelsOf(third), "zone=a,host=kv-1.test,first-store=7");
  equal(third.pd, first.pd);
});

test("a single store gets no label, and a given host stays", () => {
  equal(labelsOf(configOf({})), "");
  equal(labelsOf(configOf({ stores: "2", labels: "host=db-1" })), "host=db-1");
});

test("ports that the further stores cannot have are refused", () => {
  for (const [flags, says] of [
    [{ storeListen: "127.0.0.1:65534" }, /choose a lower port/],
    [{ statusListen: "127.0.0.1:20162" }, /--status-listen has 20162/],
    [{ storeListen: "127.0.0.1:2378" }, /--pd-listen has 2379/],
  ] as const) {
    const resolved = resolve({ stores: "3", ...flags });
    match(resolved.ok ? "" : resolved.error.join(), says);
  }
});
