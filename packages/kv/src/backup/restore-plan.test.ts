import assert from "node:assert/strict";
import { test } from "node:test";
import { createBackup, openBackup } from "@sampan/backup";
import { createMemoryDestination, createMemorySource } from "@sampan/backup/testing";
import { createNodeEnv } from "@sampan/env/node";
import { encodeCluster, encodeRow } from "./records.ts";
import { planRestore } from "./restore-plan.ts";

test("a backup of any size gets a bounded number of evenly spaced split keys", async (t) => {
  const env = createNodeEnv({
    service: "test",
    log: { level: "error", format: "json", stream: process.stderr },
  });
  const source = createMemorySource();
  for (let at = 0; at <= 20_000; at += 1) {
    const key = Buffer.from(`${at}`.padStart(5, "0"));
    source.items.push(encodeRow({ kind: "transactional", key, value: key, expiresAtS: 0n }));
  }
  source.items.push(encodeCluster({ apiVersion: "v1", keyspaces: [] }));
  const destination = createMemoryDestination();
  await createBackup(env, { source, destination }, {}, t.signal);
  const reader = await openBackup(env, destination, {}, t.signal);
  t.after(() => reader.close());
  const plan = await planRestore(reader, { regionBytes: 10, onRead: () => undefined }, t.signal);
  assert.deepEqual(
    plan.splitKeys.transactional.map((key) => Number(`${key}`)),
    Array.from({ length: 5_000 }, (_, at) => 4 * (at + 1)),
  );
});
