// Starts the PD members and the three stores of an archive, or a node with its backup.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { createGrpcTransport, type KvClient, openClient } from "@sampan/kv/client";
import { readFlags } from "@sampan/server/config";
import { kvSettings, resolveKvConfig } from "@sampan/server/config/kv";
import { runPd } from "@sampan/server/roles/kv";
import { eventually, waitFor } from "../harness/wait.ts";
import type { Fixture } from "./fixture.ts";
import { configOf, kvRole, version } from "./sandbox.ts";
import { sampanKv } from "./terminal.ts";

type Flags = Readonly<Record<string, string>>;

export interface Cluster {
  readonly endpoints: readonly string[];
  withClient<T>(keyspace: string | null, use: (client: KvClient) => Promise<T>): Promise<T>;
  /** Returns the JSON at a path under `/pd/api/v1/`. */
  page(path: string): Promise<unknown>;
}

const nodes = [1, 2, 3];
/** The environment that opens the backups of the archives. */
export const passphrase = { SAMPAN_BACKUP_PASSPHRASE: "backup-passphrase" };

/**
 * The nodes have stored each other's addresses, which follow `firstPort`. A test run holds that port
 * as its lock.
 */
export async function startCluster(
  fixture: Fixture,
  firstPort: number,
  shared: Flags,
  storeNodes: readonly number[] = nodes,
): Promise<Cluster> {
  const { sandbox, path, createEnv } = fixture;
  const addressAt = (offset: number): string => `127.0.0.1:${firstPort + offset}`;
  await sandbox.listen(createServer(), addressAt(0));
  const pdNodes = nodes.filter((node) => existsSync(join(path, `pd-${node}`)));
  const endpoints = pdNodes.map(addressAt);
  const initialCluster = pdNodes.map((node) => `pd-${node}=${addressAt(node)}`).join();
  const members = pdNodes.map((node) => {
    const name = `pd-${node}`;
    const ports = { pdListen: addressAt(node), pdStatusListen: "off" };
    const flags = { ...shared, ...ports, name, initialCluster, drainTimeout: "0s" };
    const config = configOf(resolveKvConfig([readFlags(flags, kvSettings)]));
    const data = { path: join(path, name), create: "directory" } as const;
    return sandbox.start<string>((showReady, signal) =>
      runPd(createEnv(), { config, version, data, showReady }, signal),
    );
  });
  const stores = storeNodes.map((node) => {
    const own = { storeListen: addressAt(3 + node), labels: `zone=z${node}` };
    const flags = { pd: endpoints.join(), ...shared, ...own };
    return sandbox.start(kvRole(join(path, `store-${node}`), flags, createEnv()));
  });
  await Promise.all([...members, ...stores]);
  return clusterAt(fixture, endpoints);
}

/** `source` is a directory of the archive, and `args` are further arguments of `sampan kv restore`. */
export async function restoreCluster(
  fixture: Fixture,
  flags: Flags,
  source = "backup",
  args: readonly string[] = [],
): Promise<Cluster> {
  const { sandbox, path, createEnv } = fixture;
  const { pd } = await sandbox.start(kvRole(join(path, "restored"), flags, createEnv()));
  await sampanKv(pd, ["restore", join(path, source), ...args], passphrase);
  return clusterAt(fixture, [pd]);
}

function clusterAt({ createEnv }: Fixture, endpoints: Cluster["endpoints"]): Cluster {
  return {
    endpoints,
    async withClient(keyspace, use) {
      const options = { endpoints, ...(keyspace !== null && { keyspace }) };
      const client = await openClient(createEnv(), { transport: createGrpcTransport() }, options);
      return await use(client).finally(() => client.close());
    },
    page: (path) =>
      eventually(`PD to serve ${path}`, async () => {
        const response = await fetch(`http://${endpoints[0]}/pd/api/v1/${path}`);
        const text = await response.text();
        assert.equal(response.status, 200, text);
        return JSON.parse(text);
      }),
  };
}

/** Returns all keys of one mode with their values, in hexadecimal. */
export async function scanAll(
  client: KvClient,
  mode: "raw" | "transactional",
): Promise<{ key: string; value: string }[]> {
  const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
  const transaction = mode === "raw" ? null : await client.begin();
  const entries = [];
  for await (const { key, value } of (transaction ?? client.raw).scan({})) {
    entries.push({ key: hex(key), value: hex(value) });
  }
  await transaction?.rollback();
  return entries;
}

export interface RecordedVersion {
  readonly change: string;
  readonly startTs: string;
  readonly commitTs: string;
  /** Each character is one byte. */
  readonly value: string;
}

/** Writes the key, and checks that its history has the new version and then the stored ones. */
export async function assertWriteFollows(
  client: KvClient,
  key: Buffer,
  stored: readonly RecordedVersion[],
): Promise<void> {
  const transaction = await client.begin();
  transaction.put(key, "new");
  await transaction.commit();
  const older = stored.map(({ change, startTs, commitTs, value }) => ({
    change,
    startTs: BigInt(startTs),
    commitTs: BigInt(commitTs),
    value: Buffer.from(value, "latin1"),
  }));
  const { versions } = await waitFor("the commit to release its lock", () => client.history(key), {
    until: ({ lock }) => lock === null,
  });
  assert.equal(`${versions[0]?.value}`, "new");
  assert.deepEqual(versions.slice(1), older);
}
