// Runs `sampan serve kv --stores` as real processes: it grows a node, kills a child and the parent, and
// shrinks the node again.

import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePort } from "@sampan/env/testing/ports";
import { type Child, launch, run } from "../harness/command.ts";
import { returns200 } from "../harness/probes.ts";
import { root } from "../harness/root.ts";
import { waitFor } from "../harness/wait.ts";

const program = join(root, "packages/cli/bin/sampan.cjs");
const patience = { timeoutMs: 120_000 };

interface Listed {
  readonly store: { readonly id: number; readonly address: string };
  readonly status: { readonly region_count: number };
}

async function setUp(context: TestContext) {
  const folder = await mkdtemp(join(tmpdir(), "sampan-hosts-"));
  const children: Child[] = [];
  context.after(async () => {
    await Promise.all(children.map((child) => child.stop()));
    await rm(folder, { recursive: true });
  });
  const pd = `127.0.0.1:${await freePort()}`;
  const start = (data: string, ...args: string[]): Child => {
    const child = launch(process.execPath, [program, ...args, `--data=${join(folder, data)}`]);
    children.push(child);
    return child;
  };
  const serve = (data: string, ...flags: string[]): Child => {
    const ports = ["--store-listen=127.0.0.1:0", "--status-listen=off", "--drain-timeout=0s"];
    return start(data, "serve", "kv", ...ports, ...flags);
  };
  const api = async (path: string, init: RequestInit = {}) =>
    JSON.parse(await (await fetch(`http://${pd}/pd/api/v1/${path}`, init)).text());
  const stores = async (): Promise<readonly Listed[]> => (await api("stores")).stores;
  const kv = (...args: string[]) => run(process.execPath, [program, "kv", ...args, `--pd=${pd}`]);
  return { api, folder, kv, pd, serve, start, stores };
}

/** Waits for the `count`th line of the log that has the message, and returns its fields. */
async function logged(child: Child, message: string, count = 1) {
  const find = () => {
    const lines = child.output().split("\n").slice(0, -1);
    return lines.filter((line) => line.includes(`"msg":"${message}"`))[count - 1] ?? null;
  };
  return JSON.parse(await child.waitFor(message, find, patience));
}

/** Waits until the host is ready, and returns the addresses of its stores. */
async function addressesOf(host: Child): Promise<readonly string[]> {
  const isMain = (line: string) => line.includes('"msg":"ready"') && !line.includes("storeNumber");
  const find = () => host.output().split("\n").slice(0, -1).find(isMain) ?? null;
  const addresses = JSON.parse(await host.waitFor("the host", find, patience)).store.split(",");
  await host.waitFor("readiness", () => returns200(`http://${addresses[0]}/readyz`), patience);
  return addresses;
}

async function hasEnded(pid: number): Promise<boolean> {
  const status = await readFile(`/proc/${pid}/status`, "utf8").catch(() => null);
  // The files stay open until the last thread has ended.
  return status === null || /^State:\sZ.*^Threads:\s1$/ms.test(status);
}

test("a node gains a store, survives its crashes, and gives it up once it is empty", async (context) => {
  const { api, folder, kv, pd, serve, stores } = await setUp(context);
  const start = (count: number) => serve("node", `--pd-listen=${pd}`, `--stores=${count}`);
  let host = start(1);
  await addressesOf(host);
  await kv("put", "key", "value");
  await host.stop();

  host = start(2);
  const [, address] = await addressesOf(host);
  equal(existsSync(join(folder, "node/stores/2/kv/CURRENT")), true);
  const second = (await stores()).find(({ store }) => store.address === address)?.store.id;
  const [region] = (await api("regions")).regions;
  const move = { name: "transfer-region", region_id: region.id, to_store_ids: [second] };
  await api("operators", { method: "POST", body: JSON.stringify(move) });
  const isMoved = async () => /SUCCESS/.test(await api(`operators/${region.id}`));
  await host.waitFor("the move", isMoved, patience);

  process.kill((await logged(host, "store started")).pid, "SIGKILL");
  const { pid } = await logged(host, "store started", 2);
  match(await kv("get", "key"), /value/);
  await host.kill();
  await waitFor("the end of the orphan", () => hasEnded(pid), patience);

  const refused = await start(1).ended;
  match(
    refused.stderr,
    RegExp(`would abandon store ${second}, which holds 1 replica: .*--stores 2`),
  );
  host = start(2);
  await addressesOf(host);
  match(await kv("cluster", "remove", `${second}`), /its regions are moving/);
  await host.waitFor("the removal", async () => (await stores()).length === 1, patience);
  await host.kill("SIGTERM");
  await host.succeeded();
  match(host.output(), /"storeNumber":2.*"msg":"stopped"|"msg":"stopped".*"storeNumber":2/);

  // A removed store does not keep its host from becoming ready.
  host = start(2);
  equal((await addressesOf(host)).length, 1);
  await host.stop();

  host = start(1);
  equal((await addressesOf(host)).length, 1);
  match(await kv("get", "key"), /value/);
});

test("a host fails to start if the port of a further store is taken", async (context) => {
  const { pd, start } = await setUp(context);
  const port = await freePort(2);
  const other = createServer().listen(port + 1, "127.0.0.1");
  context.after(() => other.close());
  await once(other, "listening");
  const ports = [`--pd-listen=${pd}`, `--store-listen=127.0.0.1:${port}`, "--status-listen=off"];
  const { stderr } = await start(
    "node",
    "serve",
    "kv",
    "--stores=2",
    "--drain-timeout=0s",
    ...ports,
  ).ended;
  match(stderr, RegExp(`store 2 of --stores 2: 127.0.0.1:${port + 1} is in use`));
  doesNotMatch(stderr, /"msg":"ready"/);
});

test("two hosts hold two replicas of a region, and the status asks for a third", async (context) => {
  const { api, kv, pd, serve, start, stores } = await setUp(context);
  start("pd", "serve", "pd", `--pd-listen=${pd}`, "--drain-timeout=0s");
  const hosts = ["a", "b"].map((name) => serve(name, `--pd=${pd}`, "--stores=2"));
  const addresses = await Promise.all(hosts.map(addressesOf));
  const isPlaced = async () => {
    const { peers } = (await api("regions")).regions[0];
    return peers.filter((peer: { role_name: string }) => peer.role_name === "Voter").length === 2;
  };
  await waitFor("the second replica", isPlaced, patience);
  const listed = await stores();
  const ofHosts = addresses.map((own) => listed.filter(({ store }) => own.includes(store.address)));
  const counts = ofHosts.map((own) => own.map(({ status }) => status.region_count).sort());
  deepEqual(counts, [
    [0, 1],
    [0, 1],
  ]);

  const [region] = (await api("regions")).regions;
  const free = listed.find(({ status }) => status.region_count === 0)?.store.id;
  const body = JSON.stringify({ name: "add-peer", region_id: region.id, store_id: free });
  match((await api("operators", { method: "POST", body })).error, /are on one host/);
  match((await api("config/rules/status")).warnings.join(), /its 4 stores are on only 2/);
  match(await kv("cluster", "status"), /too few hosts: .* start stores on 1 more/);
});
