// A real TiKV cluster of three stores, with data of one kind in several regions.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { createNodeEnv } from "@sampan/env/node";
import {
  type ClientOptions,
  createGrpcTransport,
  type KvClient,
  openClient,
} from "@sampan/kv/client";
import type { ApiVersion, KeyMode } from "@sampan/kv/core";
import { expectRefusal, run } from "../../harness/command.ts";
import { startTikv } from "../../harness/tikv.ts";
import type { Workspace } from "../client.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";

export interface Setup {
  readonly name: string;
  readonly apiVersion: ApiVersion;
  readonly modes: readonly KeyMode[];
  /** API V1 has the one entry undefined. */
  readonly keyspaces: readonly (string | undefined)[];
}

export const setups: readonly Setup[] = [
  { name: "raw", apiVersion: "v1", modes: ["raw"], keyspaces: [undefined] },
  { name: "ttl", apiVersion: "v1ttl", modes: ["raw"], keyspaces: [undefined] },
  { name: "txn", apiVersion: "v1", modes: ["transactional"], keyspaces: [undefined] },
  { name: "v2", apiVersion: "v2", modes: ["raw", "transactional"], keyspaces: ["DEFAULT", "shop"] },
];

export interface Source extends Setup, Workspace {
  readonly pd: string;
  /** Runs `sampan kv` on the TiKV, and returns its output. */
  kv(...args: readonly string[]): Promise<string>;
  /** Asserts that `sampan kv` fails with this message. */
  refuses(says: RegExp, ...args: readonly string[]): Promise<void>;
  /** Throws if PD or a store has exited. */
  checkUp(): void;
}

export const loadedKeys = 3_000;
export const ttlSeconds = 86_400;

export function keyOf(index: number): string {
  return `data/${10_000 + index}`;
}

export async function startSource(setup: Setup, workspace: Workspace): Promise<Source> {
  const apiVersion = setup.apiVersion === "v2" ? 2 : 1;
  const options = { storeCount: 3, apiVersion, ttl: setup.apiVersion === "v1ttl" } as const;
  const { pd, daemons, stop } = await startTikv(workspace.folder, options);
  workspace.atEnd(stop);
  const command = (args: readonly string[]) => [sampanProgram(), "kv", ...args, "--pd", pd];
  const source: Source = {
    ...setup,
    ...workspace,
    pd,
    kv: (...args) => run(process.execPath, command(args)),
    refuses: (says, ...args) => expectRefusal(process.execPath, command(args), { says }),
    checkUp() {
      for (const daemon of daemons)
        assert.ok(daemon.isRunning(), `see ${daemon.logFile}: it exited`);
    },
  };
  for (const keyspace of setup.keyspaces) {
    if (keyspace !== undefined && keyspace !== "DEFAULT")
      await source.kv("keyspace", "create", keyspace);
    for (const mode of setup.modes) {
      await withClient({ endpoints: [pd], keyspace }, (client) =>
        load(client, setup, mode, keyspace),
      );
    }
  }
  return source;
}

/** Values are short or long, since TiKV stores them in different places. Some keys are deleted again. */
async function load(client: KvClient, setup: Setup, mode: KeyMode, keyspace = ""): Promise<void> {
  const pairs = Array.from({ length: loadedKeys }, (_, index) => {
    const text = createHash("sha256").update(`${keyspace}/${mode}/${index}`).digest("hex");
    return [keyOf(index), text.repeat(1 + (index % 9))] as const;
  });
  const deleted = pairs.slice(0, 100).map(([key]) => `${key}/deleted`);
  await client.regions(mode).split([500, 1_000, 1_500, 2_000, 2_500].map(keyOf));
  if (mode === "raw") {
    await client.raw.batchPut([...pairs, ...deleted.map((key) => [key, key] as const)]);
    await client.raw.batchDelete(deleted);
    const expiring = pairs.filter((_, index) => index % 2 === 1);
    if (setup.apiVersion !== "v1") await client.raw.batchPut(expiring, { ttlSeconds });
    return;
  }
  const first = await client.begin();
  for (const key of [...pairs.map(([each]) => each), ...deleted]) first.put(key, "old");
  await first.commit();
  const second = await client.begin();
  for (const [key, value] of pairs) second.put(key, value);
  for (const key of deleted) second.delete(key);
  await second.commit();
}

export async function withClient<Value>(
  {
    keyspace,
    ...options
  }: Omit<ClientOptions, "keyspace"> & { readonly keyspace: string | undefined },
  body: (client: KvClient) => Promise<Value>,
): Promise<Value> {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const named = { ...options, ...(keyspace !== undefined && { keyspace }) };
  const client = await openClient(env, { transport: createGrpcTransport() }, named);
  return await body(client).finally(() => client.close());
}
