// `br backup` and `br restore` of raw and transactional keys, without TiDB: from one node to three, and
// back to one. The regions of each cluster have other boundaries.

import assert from "node:assert/strict";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { createNodeEnv } from "@sampan/env/node";
import { createGrpcTransport, openClient } from "@sampan/kv/client";
import type { Check } from "../client.ts";
import type { Stage } from "../stages.ts";
import { createBr } from "./br-program.ts";
import { type Site, startNodes } from "./servers.ts";

interface Kind {
  readonly keys: "raw" | "txn";
  readonly apiVersion: "v1" | "v1ttl" | "v2";
}

type Pair = { readonly key: string; readonly value: string };

const kinds: readonly Kind[] = [
  { keys: "raw", apiVersion: "v1" },
  { keys: "raw", apiVersion: "v1ttl" },
  { keys: "txn", apiVersion: "v1" },
  { keys: "txn", apiVersion: "v2" },
];
const ttlSeconds = 3_600;
const encryption = ["--crypter.method", "aes128-ctr", "--crypter.key", "ab".repeat(16)];
const keyAt = (index: number): string => `some/key/${`${index}`.padStart(4, "0")}`;
/** Every third value is too long for a write record. */
const pairs: readonly Pair[] = Array.from({ length: 3_000 }, (_, index) => ({
  key: keyAt(index),
  value: `value ${index} `.repeat(index % 3 === 0 ? 50 : 1),
}));

export const keyStages: readonly Stage[] = kinds.map((kind) => ({
  subject: `br (${kind.keys}, API ${kind.apiVersion})`,
  prepare: (site) => keyChecks(kind, site),
}));

async function keyChecks(kind: Kind, site: Site): Promise<Check[]> {
  const start = (name: string, nodes: number) =>
    startCluster(kind, nodes, { ...site, folder: join(site.folder, name) });
  const storage = (name: string) => [kind.keys, "--storage", `local://${join(site.folder, name)}`];
  const source = await start("source", 1);
  const three = await start("three", 3);
  const own = { key: "the target's own", value: "stays" };

  async function restoreOnThree(): Promise<void> {
    await source.put(pairs);
    await source.splitEvery(150);
    await source.br("backup", ...storage("first"));
    await three.put([{ key: keyAt(7), value: "is replaced" }, own]);
    await three.splitEvery(700);
    await three.br("restore", ...storage("first"));
    assert.deepEqual(await three.read(), [...pairs, own]);
  }

  async function restoreOnOne(): Promise<void> {
    await three.br("backup", ...storage("second"), ...encryption);
    const target = await start("target", 1);
    if (kind.keys === "raw") {
      const range = ["--format", "raw", "--start", keyAt(100), "--end", keyAt(900)];
      await target.br("restore", ...storage("second"), ...encryption, ...range);
      assert.deepEqual(await target.read(), pairs.slice(100, 900));
    }
    await target.br("restore", ...storage("second"), ...encryption);
    assert.deepEqual(await target.read(), [...pairs, own]);
    if (kind.apiVersion !== "v1ttl") return;
    const left = Number(await target.raw.getTtl(keyAt(7)));
    assert.ok(left > 0 && left <= ttlSeconds, `the TTL is ${left}`);
  }

  return [
    { name: "restores 20 regions over the keys of three nodes", run: restoreOnThree },
    { name: "restores an encrypted backup of three nodes into an empty one", run: restoreOnOne },
  ];
}

async function startCluster({ apiVersion, keys }: Kind, nodes: number, site: Site) {
  await mkdir(site.folder);
  const { pd } = await startNodes(nodes, site, { SAMPAN_API_VERSION: apiVersion });
  const env = createNodeEnv({ service: "keys", log: { level: "error", format: "json" } });
  const options = { endpoints: [pd], ...(apiVersion === "v2" && { keyspace: "DEFAULT" }) };
  const client = await openClient(env, { transport: createGrpcTransport() }, options);
  site.atEnd(() => client.close());
  return {
    br: createBr(pd, site),
    raw: client.raw,
    async put(written: readonly Pair[]): Promise<void> {
      const entries = written.map(({ key, value }) => [key, value] as const);
      if (keys === "raw")
        return await client.raw.batchPut(entries, apiVersion === "v1" ? {} : { ttlSeconds });
      const transaction = await client.begin();
      for (const { key, value } of written) transaction.put(key, value);
      await transaction.commit();
    },
    async splitEvery(count: number): Promise<void> {
      const boundaries = pairs.filter((_, index) => index > 0 && index % count === 0);
      await client
        .regions(keys === "raw" ? keys : "transactional")
        .split(boundaries.map(({ key }) => key));
    },
    async read(): Promise<Pair[]> {
      const found: Pair[] = [];
      for await (const { key, value } of (keys === "raw" ? client.raw : await client.begin()).scan(
        {},
      )) {
        found.push({ key: String(key), value: String(value) });
      }
      return found;
    },
  };
}
