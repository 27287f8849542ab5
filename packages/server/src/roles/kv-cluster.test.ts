// Several stores in one process, over real sockets and disks: a node takes others in, and what it had is
// there when one is gone.

import assert from "node:assert/strict";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { freePort } from "@sampan/env/testing/ports";
import { createGrpcTransport, type KvClient, openClient } from "@sampan/kv/client";
import { readFlags } from "../config/config.ts";
import { kvSettings, resolveKvConfig } from "../config/kv-config.ts";
import { type KvReady, runKv, runPd } from "./kv.ts";

const env = createNodeEnv({
  service: "kv",
  log: { level: "error", format: "json", stream: { write: () => true } },
});
const version = "0.1.0";

interface Node {
  readonly ready: KvReady;
  /** Throws when it ended for a reason of its own. */
  stop(): Promise<void>;
}

async function startNode(path: string, flags: Readonly<Record<string, string>>): Promise<Node> {
  const ports = { storeListen: "127.0.0.1:0", pdListen: "127.0.0.1:0", statusListen: "off" };
  const given = readFlags({ ...ports, drainTimeout: "0s", ...flags }, kvSettings);
  const resolved = resolveKvConfig([given]);
  assert.ok(resolved.ok);
  const { config } = resolved.value;
  const ending = new AbortController();
  return await new Promise((resolve, reject) => {
    const role = { config, data: { path, create: "directory" as const }, version };
    const showReady = (ready: KvReady) => {
      const stop = async () => {
        ending.abort();
        const outcome = await ended;
        assert.ok(outcome.ok, outcome.ok ? "" : outcome.error);
      };
      resolve({ ready, stop });
    };
    const ended = runKv(env, { ...role, showReady }, ending.signal);
    ended.then((outcome) => {
      if (!outcome.ok) reject(new Error(outcome.error));
    }, reject);
  });
}

interface RegionsPage {
  readonly regions: readonly {
    readonly id: number;
    readonly leader: { readonly store_id?: number };
    readonly peers: readonly { readonly role_name: string }[];
  }[];
}

async function untilVoters(pd: string, count: number): Promise<RegionsPage["regions"]> {
  for (;;) {
    const answer = await fetch(`http://${pd}/pd/api/v1/regions`);
    const { regions } = (await answer.json()) as RegionsPage;
    const isDone = regions.every(({ peers }) => {
      return peers.filter(({ role_name }) => role_name === "Voter").length === count;
    });
    if (isDone) return regions;
    await env.clock.sleep(50);
  }
}

test("kv: a node takes two others in, and what it had survives the loss of one", async () => {
  const root = await mkdtemp(join(tmpdir(), "sampan-kv-"));
  const nodes: Node[] = [];
  let client: KvClient | null = null;
  const first = join(root, "1");
  try {
    const alone = await startNode(first, {});
    client = await connect(alone.ready.pd);
    await client.raw.put("old", "here");
    await client.close();
    await alone.stop();

    const one = await startNode(first, { replicas: "3" });
    const { pd } = one.ready;
    nodes.push(
      one,
      await startNode(join(root, "2"), { pd }),
      await startNode(join(root, "3"), { pd }),
    );
    await untilVoters(pd, 3);
    client = await connect(pd);
    await client.raw.put("new", "here, too");
    // The last one has nothing but what the others brought it.
    await nodes.pop()?.stop();
    assert.equal(String(await client.raw.get("old")), "here");
    await client.raw.put("new", "still");
    assert.equal(String(await client.raw.get("new")), "still");
    await client.close();
    client = null;
    while (nodes.length > 0) await nodes.pop()?.stop();
    await assert.rejects(startNode(first, {}), /has replicated regions; .* --replicas/);
  } finally {
    await client?.close().catch(() => undefined);
    while (nodes.length > 0) await nodes.pop()?.stop();
    await rm(root, { recursive: true });
  }
});

test("kv: a second store on the host runs as a child, and is not abandoned with a replica", async () => {
  const root = await mkdtemp(join(tmpdir(), "sampan-kv-"));
  const node = await startNode(root, { stores: "2" });
  try {
    const api = async (path: string, init: RequestInit = {}) =>
      JSON.parse(await (await fetch(`http://${node.ready.pd}/pd/api/v1/${path}`, init)).text());
    const { stores } = await api("labels/stores?name=first-store");
    const { address, id } = stores[0].store;
    assert.equal(node.ready.store.split(",")[1], address);
    const [region] = await untilVoters(node.ready.pd, 1);
    const move = { name: "transfer-region", region_id: region?.id, to_store_ids: [id] };
    await api("operators", { method: "POST", body: JSON.stringify(move) });
    while ((await api("regions")).regions[0].leader.store_id !== id) await env.clock.sleep(50);
    await node.stop();
    await assert.rejects(startNode(root, {}), RegExp(`would abandon store ${id}, which holds 1 `));
  } finally {
    await node.stop();
    await rm(root, { recursive: true });
  }
});

function connect(pd: string): Promise<KvClient> {
  return openClient(env, { transport: createGrpcTransport() }, { endpoints: [pd] });
}

test("kv: a store does not open with the placement driver of another cluster", async () => {
  const root = await mkdtemp(join(tmpdir(), "sampan-kv-"));
  const nodes: Node[] = [];
  try {
    for (const name of ["1", "2"]) nodes.push(await startNode(join(root, name), { replicas: "3" }));
    const [one, two] = nodes.map(({ ready }) => ready.pd);
    assert.ok(one !== undefined && two !== undefined);
    const store = await startNode(join(root, "3"), { pd: one });
    await store.stop();
    await assert.rejects(
      startNode(join(root, "3"), { pd: two }),
      /belongs to cluster \d+, but the .* to cluster \d+/,
    );
  } finally {
    for (const node of nodes) await node.stop();
    await rm(root, { recursive: true });
  }
});

test("kv: an old copy of a store's directory is refused, and the current one still starts", async () => {
  const root = await mkdtemp(join(tmpdir(), "sampan-kv-"));
  const first = await startNode(join(root, "1"), { replicas: "3" });
  const startAndStop = async (name: string) => {
    await (await startNode(join(root, name), { pd: first.ready.pd })).stop();
  };
  try {
    await startAndStop("2");
    await cp(join(root, "2"), join(root, "copy"), { recursive: true });
    await startAndStop("2");
    await assert.rejects(startAndStop("copy"), /is an old copy.*sampan kv cluster remove \d+/);
    await startAndStop("2");
  } finally {
    await first.stop();
    await rm(root, { recursive: true });
  }
});

/** Returns the body of `/readyz`, or "down" if the port is closed. */
async function readiness(url: string): Promise<string> {
  const response = await fetch(`${url}/readyz`).catch(() => null);
  return response === null ? "down" : (await response.text()).trim();
}

async function untilReadiness(url: string, expected: string): Promise<void> {
  while ((await readiness(url)) !== expected) await env.clock.sleep(50);
}

test("kv: a restarted store is ready only when it has caught up with a quorum", async () => {
  const root = await mkdtemp(join(tmpdir(), "sampan-kv-"));
  const first = await startNode(join(root, "1"), { replicas: "3" });
  const { pd } = first.ready;
  const nodes = [first];
  try {
    for (const name of ["2", "3"]) nodes.push(await startNode(join(root, name), { pd }));
    await untilVoters(pd, 3);
    while (nodes.length > 0) await nodes.pop()?.stop();
    const alone = await startNode(join(root, "1"), { replicas: "3" });
    nodes.push(alone);
    assert.equal(await readiness(alone.ready.status), "waiting");
    for (const name of ["2", "3"]) {
      nodes.push(await startNode(join(root, name), { pd: alone.ready.pd }));
    }
    for (const { ready } of nodes) await untilReadiness(ready.status, "ready");
  } finally {
    while (nodes.length > 0) await nodes.pop()?.stop();
    await rm(root, { recursive: true });
  }
});

test("kv: a PD member is ready only while it is part of a quorum", async () => {
  const root = await mkdtemp(join(tmpdir(), "sampan-kv-"));
  const addresses = { a: `127.0.0.1:${await freePort()}`, b: `127.0.0.1:${await freePort()}` };
  const startMember = async (name: "a" | "b") => {
    const statusListen = `127.0.0.1:${await freePort()}`;
    const initialCluster = `a=${addresses.a},b=${addresses.b}`;
    const flags = {
      name,
      initialCluster,
      pdListen: addresses[name],
      pdStatusListen: statusListen,
      // A store's setting from a shared file must not make PD take that port.
      statusListen: addresses[name],
      drainTimeout: "0s",
    };
    const resolved = resolveKvConfig([readFlags(flags, kvSettings)]);
    assert.ok(resolved.ok);
    const data = { path: join(root, name), create: "directory" } as const;
    const role = { config: resolved.value.config, data, version, showReady: () => undefined };
    const ending = new AbortController();
    const ended = runPd(env, role, ending.signal);
    const stop = async () => {
      ending.abort();
      assert.ok((await ended).ok);
    };
    return { url: `http://${statusListen}`, stop };
  };
  const a = await startMember("a");
  await untilReadiness(a.url, "starting");
  const b = await startMember("b");
  try {
    for (const { url } of [a, b]) await untilReadiness(url, "ready");
    await b.stop();
    assert.equal(await readiness(a.url), "waiting");
    assert.equal((await fetch(`${a.url}/healthz`)).status, 200);
  } finally {
    await Promise.all([a.stop(), b.stop()]);
    await rm(root, { recursive: true });
  }
});

test("kv: PD and the store advertise the addresses that they are given", async () => {
  const root = await mkdtemp(join(tmpdir(), "sampan-kv-"));
  const pdListen = `127.0.0.1:${await freePort()}`;
  const flags = { pdListen, pdAddress: "pd.test:1", storeAddress: "store.test:2" };
  const node = await startNode(join(root, "1"), flags);
  try {
    const page = async (name: string) =>
      (await fetch(`http://${pdListen}/pd/api/v1/${name}`)).text();
    assert.match(await page("members"), /"client_urls":\["http:\/\/pd\.test:1"\]/);
    assert.match(await page("stores"), /"address":"store\.test:2"/);
  } finally {
    await node.stop();
    await rm(root, { recursive: true });
  }
  for (const [wrong, message] of [
    [{ storeAddress: ":20160" }, /^--store-address: clients cannot connect/],
    [{ pdAddress: "pd.test:0" }, /^--pd-address: clients cannot connect/],
    [{ pdAddress: "a.test:1", initialCluster: "pd=b.test:1" }, /differs from b\.test:1/],
  ] as const) {
    const resolved = resolveKvConfig([readFlags(wrong, kvSettings)]);
    assert.match(resolved.ok ? "" : resolved.error.join(), message);
  }
});
