// Three stores over real sockets and RocksDB elect a leader and replicate its writes.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { newMessage } from "@sampan/raft";
import { openRocksEngine } from "../engine/rocksdb.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import { Replication } from "../proto/replicationpb.ts";
import { connectRpc } from "../rpc/client.ts";
import { routes, serveRpc } from "../rpc/server.ts";
import { Groups } from "./groups.ts";
import { createPlainStateMachine } from "./state-machine.ts";
import { replicationHandlers, StoreLink, takeFrame } from "./store-links.ts";

const id = 1;
const peers = [1, 2, 3];
const range = { lower: Buffer.from("z"), upper: Buffer.from("{") };
const host = "127.0.0.1";
const about = Buffer.alloc(0);

test("replicated groups: three stores agree over real sockets and disks", async () => {
  const directory = await mkdtemp(join(tmpdir(), "sampan-groups-"));
  const ending = new AbortController();
  const { signal } = ending;
  const stream = { write: () => true };
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
  const ports: number[] = [];
  const stores = await Promise.all(
    peers.map(async (peer) => {
      const open = (name: string) =>
        openRocksEngine(env, { directory: join(directory, `${name}-${peer}`) });
      const [logs, data] = await Promise.all([open("logs"), open("data")]);
      const links = new Map<number, StoreLink>();
      const groups: Groups = new Groups(
        env,
        {
          logs,
          data,
          send: (group, message) => links.get(message.to)?.send({ group, message, about }),
        },
        { tickMs: 20, logBytesMax: 1_000_000, entriesKept: 100 },
      );
      const handlers = replicationHandlers(({ group, message }) => groups.receive(group, message));
      const server = await serveRpc(env, routes(Replication, handlers), { host, port: 0 });
      ports[peer - 1] = server.port;
      return { peer, logs, data, links, groups, server };
    }),
  );
  const work: Promise<void>[] = [];
  for (const { groups, links, peer } of stores) {
    for (const other of peers.filter((each) => each !== peer)) {
      const link = new StoreLink(env, {
        connect: async () => connectRpc({ host, port: ports[other - 1] ?? 0 }),
        lost: ({ group, message }) => groups.lost(group, message),
      });
      links.set(other, link);
      work.push(link.run(signal));
    }
  }
  const opened = await Promise.all(
    stores.map(async ({ groups, peer }) => {
      await groups.create(id, peers);
      const group = await groups.open({ id, peer, machine: createPlainStateMachine(range) });
      work.push(groups.run(signal));
      return { groups, group };
    }),
  );
  try {
    const leader = await until(() => {
      return opened.find(({ group }) => group.node.status.role === "leader");
    });
    for (let count = 0; count < 50; count++) {
      const batch = createWriteBatch();
      batch.put("default", Buffer.from(`z${count}`), Buffer.from(`value ${count}`));
      await leader.groups.propose(leader.group, Buffer.from(batch.encoded()));
    }
    for (const [at, { group, groups }] of opened.entries()) {
      await groups.read(group);
      const value = await stores[at]?.data.get("default", Buffer.from("z49"), null);
      assert.equal(value?.toString(), "value 49");
    }
  } finally {
    ending.abort();
    await Promise.all(work);
    for (const { data, logs, server } of stores) {
      await server.drain(0);
      await Promise.all([data.close(), logs.close()]);
    }
    await rm(directory, { recursive: true });
  }
});

test("a link gives up a connection that gets no answer, and opens another socket", async () => {
  const sockets: Socket[] = [];
  const silent = createServer((socket) => sockets.push(socket)).listen(0, host);
  await once(silent, "listening");
  const { port } = silent.address() as AddressInfo;
  const env = createNodeEnv({
    service: "test",
    log: { level: "error", format: "json", stream: process.stderr },
  });
  const link = new StoreLink(env, {
    connect: async () => connectRpc({ host, port }),
    lost: () => undefined,
  });
  const numbers = { from: 1, to: 2, term: 1, logTerm: 0, index: 0, commit: 0, vote: 0, context: 0 };
  const rest = { entries: [], snapshot: null, reject: false, rejectHint: 0, responses: [] };
  const message = { type: "heartbeat", ...numbers, ...rest } as const;
  const beats = setInterval(() => link.send({ group: id, about, message }), 100);
  const ending = new AbortController();
  const running = link.run(ending.signal);
  try {
    const signal = AbortSignal.timeout(9_000);
    while (sockets.length < 2) await once(silent, "connection", { signal });
  } finally {
    clearInterval(beats);
    ending.abort();
    await running;
    for (const socket of sockets) socket.destroy();
    silent.close();
  }
});

test("a link connects less often to a silent store, and promptly once it hears from it", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  let [connections, lost] = [0, 0];
  const link = new StoreLink(world.env, {
    connect: () => Promise.reject(new Error(`connection ${++connections} refused`)),
    lost: () => lost++,
    reconnectMsMax: 2_000,
  });
  const sendKeepalives = async (count: number) => {
    [connections, lost] = [0, 0];
    for (let sent = 0; sent < count; sent++) {
      link.send({ group: 0, about, message: newMessage("heartbeat", 0, {}) });
      await clock.sleep(300);
    }
    return { connections, lost };
  };
  const ending = new AbortController();
  const running = link.run(ending.signal);
  await world.drive(sendKeepalives(20));
  assert.deepEqual(await world.drive(sendKeepalives(60)), { connections: 10, lost: 60 });
  link.heard();
  assert.deepEqual(await world.drive(sendKeepalives(2)), { connections: 2, lost: 2 });
  ending.abort();
  await world.drive(running);
});

async function until<Value>(find: () => Value | undefined): Promise<Value> {
  for (;;) {
    const found = find();
    if (found !== undefined) return found;
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

test("heartbeats overtake the large appends of other groups, but not those of their own", () => {
  const entries = [{ term: 1, index: 1, change: null, data: Buffer.alloc(6 * 1024 * 1024) }];
  const about = Buffer.alloc(0);
  const waiting = [
    ...[1, 2].map((group) => ({ group, about, message: newMessage("append", 2, { entries }) })),
    ...[2, 3].map((group) => ({ group, about, message: newMessage("heartbeat", 2, {}) })),
  ];
  const next = () => takeFrame(waiting).map(({ group, message }) => `${message.type} ${group}`);
  assert.deepEqual(next(), ["append 1", "heartbeat 3"]);
  assert.deepEqual(next(), ["append 2", "heartbeat 2"]);
  assert.deepEqual(waiting, []);
});
