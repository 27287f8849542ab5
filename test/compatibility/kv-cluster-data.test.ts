// Opens the data directories and the backup of a KV cluster of release 0.2.0, and checks their
// content against what that release returned (expected.json in the archive). The cluster has three
// PD members and three stores, of which the last was killed.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { createGrpcTransport, openClient } from "@sampan/kv/client";
import { readFlags } from "@sampan/server/config";
import { kvSettings, resolveKvConfig } from "@sampan/server/config/kv";
import { runPd } from "@sampan/server/roles/kv";
import { main } from "sampan";
import { assertContains } from "./contains.ts";
import {
  configOf,
  createEnvAt,
  createQuietEnv,
  createSandbox,
  kvRole,
  listenWhenFree,
  version,
  waitUntil,
} from "./sandbox.ts";
import { createRecordingTerminal, sampan } from "./terminal.ts";

interface Expected {
  readonly madeAt: string;
  /** Scans of the raw and of the transactional keys of both keyspaces. */
  readonly views: readonly { readonly args: readonly string[]; readonly json: unknown }[];
  readonly keyspaces: unknown;
  readonly rules: unknown;
  readonly regions: unknown;
  readonly features: readonly { readonly name: string }[];
  /** The versions of the key "a", newest first. */
  readonly history: { readonly versions: readonly unknown[] };
}

/** The nodes have stored each other's addresses. A test run holds the first port as its lock. */
const addressAt = (offset: number): string => `127.0.0.1:${27_720 + offset}`;
const nodes = [1, 2, 3];
const unreachableCode = 3;

async function readExpected(fixture: string): Promise<Expected> {
  return JSON.parse(await readFile(join(fixture, "expected.json"), "utf8"));
}

/** The command gives up after two seconds, so it is repeated while PD has no leader. */
async function runKv(pd: string, args: readonly string[]): Promise<string> {
  let output = "";
  await waitUntil("PD responds", async () => {
    const terminal = createRecordingTerminal();
    const code = await main(["kv", ...args, "--json", "--pd", pd], terminal);
    if (code === unreachableCode) return false;
    assert.equal(code, 0, terminal.stderr.join(""));
    output = terminal.stdout.join("");
    return true;
  });
  return output;
}

async function assertKeys(pd: string, { views }: Expected): Promise<void> {
  assert.equal(views.length, 4);
  for (const { args, json } of views) {
    assertContains(JSON.parse(await runKv(pd, args)), json, args.join(" "));
  }
  const options = { endpoints: pd.split(","), keyspace: "orders" };
  const client = await openClient(createQuietEnv(), { transport: createGrpcTransport() }, options);
  const ttlSeconds = await client.raw.getTtl("lease").finally(() => client.close());
  assert.ok(Number(ttlSeconds) > 0, "the key that expires after a century has lost its TTL");
}

test("a KV cluster of release 0.2.0 opens with all its data", async (context) => {
  const sandbox = await createSandbox(context);
  const fixture = await sandbox.unpack("kv-0.2.0");
  const expected = await readExpected(fixture);
  const envAfterStop = () => createEnvAt(Date.parse(expected.madeAt) + 60_000);
  await listenWhenFree(context, createServer(), addressAt(0));
  const pd = nodes.map(addressAt).join();
  const shared = { apiVersion: "v2", drainTimeout: "0s" };
  const initialCluster = nodes.map((node) => `pd-${node}=${addressAt(node)}`).join();
  const members = nodes.map((node) => {
    const name = `pd-${node}`;
    const flags = {
      ...shared,
      name,
      initialCluster,
      pdListen: addressAt(node),
      pdStatusListen: "off",
    };
    const config = configOf(resolveKvConfig([readFlags(flags, kvSettings)]));
    const role = {
      config,
      version,
      data: { path: join(fixture, name), create: "directory" },
    } as const;
    return sandbox.start<string>((showReady, signal) =>
      runPd(envAfterStop(), { ...role, showReady }, signal),
    );
  });
  const stores = nodes.map((node) => {
    const flags = { ...shared, pd, storeListen: addressAt(3 + node), labels: `zone=z${node}` };
    return sandbox.start(kvRole(join(fixture, `store-${node}`), flags, envAfterStop()));
  });
  await Promise.all([...members, ...stores]);
  const kv = async (...args: string[]) => JSON.parse(await runKv(pd, args));

  await context.test("raw and transactional keys have their values", () =>
    assertKeys(pd, expected),
  );

  await context.test("keyspaces, rules, regions and features are as before", async () => {
    const read = async (path: string) =>
      (await fetch(`http://${addressAt(1)}/pd/api/v1/${path}`)).json();
    assertContains(await kv("keyspace", "list"), expected.keyspaces, "keyspaces");
    assertContains(await kv("rule", "list"), expected.rules, "rules");
    assertContains(await read("regions"), { regions: expected.regions }, "regions");
    const { features }: Pick<Expected, "features"> = await kv("cluster", "status");
    for (const feature of expected.features) {
      assertContains(
        features.find(({ name }) => name === feature.name),
        feature,
        feature.name,
      );
    }
  });

  await context.test("new writes are ordered after the stored versions", async () => {
    await kv("put", "a", "third", "--txn", "--keyspace", "DEFAULT");
    const { versions } = await kv("mvcc", "a", "--keyspace", "DEFAULT");
    assertContains(versions, [{ value: "third" }, ...expected.history.versions], "versions");
  });
});

test("a KV backup of release 0.2.0 is restored with all its keys", async (context) => {
  const sandbox = await createSandbox(context);
  const fixture = await sandbox.unpack("kv-0.2.0");
  const { pd } = await sandbox.start(kvRole(join(fixture, "restored"), { apiVersion: "v2" }));
  const environment = { SAMPAN_BACKUP_PASSPHRASE: "backup-passphrase" };
  await sampan(["kv", "restore", join(fixture, "backup"), "--pd", pd], environment);
  await assertKeys(pd, await readExpected(fixture));
});
