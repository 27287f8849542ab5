// Moves a TiKV's data with `sampan kv backup` and `restore`, and compares the two clusters.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { freeAddress, freePort } from "@sampan/env/testing/ports";
import type { KvClient } from "@sampan/kv/client";
import type { KeyMode } from "@sampan/kv/core";
import { run } from "../../harness/command.ts";
import type { Check } from "../client.ts";
import { start } from "../kv/store.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";
import { keyOf, loadedKeys, type Source, withClient } from "./source.ts";

/** A backup and a restore each round an expiry time, and a busy machine delays the two reads. */
const ttlErrorSecondsMax = 60;

export function moveChecks(source: Source): Check[] {
  const location = join(source.folder, "move");
  return [
    {
      name: "is backed up without a flag for its kind of keys",
      run: async () => void (await source.kv("backup", location)),
    },
    {
      name: "is refused as the target of a restore",
      run: () => source.refuses(/its stores are TiKV's/, "restore", location),
    },
    {
      name: "has the same checksums as the three Sampan stores that its backup is restored into",
      async run() {
        const pd = await startTarget(source);
        await run(process.execPath, [sampanProgram(), "kv", "restore", location, "--pd", pd]);
        for (const keyspace of source.keyspaces) {
          await withClient({ endpoints: [source.pd], keyspace }, (old) =>
            withClient({ endpoints: [pd], keyspace }, (moved) => compare(source, old, moved)),
          );
        }
      },
    },
  ];
}

async function startTarget({ apiVersion, atEnd, folder }: Source): Promise<string> {
  const pd = await freeAddress(3);
  const data = join(folder, "sampan");
  const args = ["kv", "cluster", "up", "--data", data];
  const ports = ["--pd-listen", pd, "--store-port", `${await freePort(3)}`];
  const environment = { SAMPAN_API_VERSION: apiVersion };
  const how = { environment, logFile: `${data}.log`, sign: "The cluster is ready." };
  await start([...args, ...ports], how, { atEnd });
  return pd;
}

async function compare(source: Source, old: KvClient, moved: KvClient): Promise<void> {
  for (const mode of source.modes) {
    const expected = await digestOf(old, mode);
    assert.ok(expected.keys >= loadedKeys);
    assert.deepEqual(await digestOf(moved, mode), expected);
  }
  if (!source.modes.includes("raw")) return;
  assert.deepEqual(await moved.raw.checksum({}), await old.raw.checksum({}));
  if (source.apiVersion === "v1") return;
  for (let index = 0; index < loadedKeys; index += 99) {
    const key = keyOf(index);
    const [before, after] = await Promise.all([old.raw.getTtl(key), moved.raw.getTtl(key)]);
    assert.equal(after === 0, index % 2 === 0, `${key} has the TTL ${after}`);
    assert.ok(Math.abs(Number(before) - Number(after)) < ttlErrorSecondsMax, `${before}, ${after}`);
  }
}

async function digestOf(client: KvClient, mode: KeyMode) {
  const hash = createHash("sha256");
  let keys = 0;
  for await (const { key, value } of (mode === "raw" ? client.raw : await client.begin()).scan(
    {},
  )) {
    hash.update(`${key.length},${value.length},`).update(key).update(value);
    keys += 1;
  }
  return { keys, sha256: hash.digest("hex") };
}
