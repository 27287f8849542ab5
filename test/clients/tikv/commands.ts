// The `sampan kv` commands on a real TiKV.

import assert from "node:assert/strict";
import { join } from "node:path";
import type { KeyMode } from "@sampan/kv/core";
import type { Check } from "../client.ts";
import { keyOf, type Source } from "./source.ts";

const flags = { raw: "--raw", transactional: "--txn" } as const;

export function commandChecks(source: Source): Check[] {
  const { kv, refuses } = source;
  return [
    ...source.modes.map((mode) => ({
      name: `serves the commands for ${mode} keys and their regions`,
      run: () => checkKeyCommands(source, mode),
    })),
    { name: "is not given the wrong kind of keys", run: () => checkWrongKind(source) },
    {
      name: "shows its status, and refuses what only Sampan has",
      async run() {
        const { apiVersion, stores } = JSON.parse(await kv("status", "--json"));
        assert.deepEqual([apiVersion, stores.length], [source.apiVersion.slice(0, 2), 3]);
        assert.equal(JSON.parse(await kv("cluster", "status", "--json")).stores.length, 3);
        await refuses(/TiKV/, "backup", join(source.folder, "log"), "--continuous");
        await refuses(/TiKV/, "recover", "--dry-run");
      },
    },
  ];
}

async function checkKeyCommands(source: Source, mode: KeyMode): Promise<void> {
  // With API V1, the commands must find the kind themselves.
  const scope = source.apiVersion === "v2" ? ["--keyspace", "shop"] : [];
  const kind = scope.length > 0 ? [flags[mode], ...scope] : [];
  const kv = (...args: string[]) => source.kv(...args, ...kind);
  await kv("put", "hello", "world");
  assert.equal(await source.kv("get", "hello", flags[mode], ...scope), "world\n");
  if (mode === "transactional") assert.match(await source.kv("mvcc", "hello", ...scope), /world/);
  const last = JSON.parse(await kv("scan", "--reverse", "--limit", "1", "--json"));
  assert.deepEqual(last, [{ key: "hello", value: "world" }]);
  await kv("delete", "hello");
  await source.refuses(/not found/, "get", "hello", ...kind);
  await kv("region", "split", "g", keyOf(500));
  const regions: { start: string }[] = JSON.parse(await kv("region", "list", "--json"));
  // Even with API V1, PD also splits at the bounds of the default keyspace.
  assert.deepEqual(
    regions
      .map(({ start }) => start)
      .filter((start) => !/^[rx]/.test(start))
      .slice(-2),
    [keyOf(2_500), "g"],
  );
}

async function checkWrongKind({ apiVersion, folder, modes, refuses }: Source): Promise<void> {
  if (apiVersion === "v2") {
    await refuses(/--raw or --txn.*holds both/, "get", "k", "--keyspace", "shop");
    await refuses(/--keyspace DEFAULT/, "get", "k", "--raw");
    await refuses(/--keyspace DEFAULT/, "get", "k", "--txn");
    await refuses(/--keyspace DEFAULT/, "get", "k");
    return;
  }
  const wrong = modes.includes("raw") ? "--txn" : "--raw";
  const rule = ["rule", "set", "wrong", "--count", "1", "--prefix", "k"];
  for (const write of [["put", "k", "v"], ["delete", "k"], ["region", "split", "k"], rule])
    await refuses(/does not match the cluster/, ...write, wrong);
  await refuses(new RegExp(`leave out ${wrong}`), "backup", join(folder, "wrong"), wrong);
  await refuses(/cannot use --keyspace/, "get", "k", "--keyspace", "DEFAULT");
}
