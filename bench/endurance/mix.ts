// The steady load. The amount of live content is constant, but it keeps being replaced.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { rm } from "node:fs/promises";
import { createNodeEnv } from "@sampan/env/node";
import { createGrpcTransport, openClient } from "@sampan/kv/client";
import {
  abortPull,
  abortPush,
  deleteImage,
  type Image,
  pullImage,
  pushImage,
  send,
} from "./images.ts";
import type { Work } from "./pace.ts";
import type { Site } from "./site.ts";

const liveImagesMax = 15;
/** The oldest images are not pulled, so that no pull meets a deletion. */
const pulledImagesMax = 8;
const keysCount = 200;

/** First rolls out enough images to fill the caches of the supernode and the agents. */
export async function createMix(site: Site): Promise<Work[]> {
  const { registry, agents } = site;
  const sources = [registry, ...agents];
  /** The newest comes first. */
  const live: Image[] = [];
  const someImage = (turn: number) => pick(live.slice(0, pulledImagesMax), turn * 7);

  let rollouts = 0;
  const rollOut = async () => {
    const turn = rollouts++;
    const image = await pushImage(registry, turn);
    live.unshift(image);
    for (const old of live.splice(liveImagesMax)) await deleteImage(registry, old);
    if (turn % 3 === 0) await abortPull(pick(agents, turn), image);
    await Promise.all(agents.map((agent) => pullImage(agent, image)));
  };
  const abort = async (turn: number) => {
    await abortPush(registry);
    await abortPull(pick(sources, turn), someImage(turn));
  };
  const pull = (turn: number) => pullImage(pick(sources, turn), someImage(turn));
  const list = async (turn: number) => await (await send(registry, pick(lists, turn))).json();
  // Each node joins and is killed, then comes back and leaves for good.
  let isNew = true;
  const visit = async () => {
    const visitor = await site.startVisitor(isNew);
    try {
      for (const image of live.slice(0, 2)) await pullImage(visitor, image);
    } finally {
      await (isNew ? visitor.child.kill() : visitor.child.stop());
      isNew = !isNew;
      if (isNew) await rm(visitor.data, { recursive: true });
    }
  };
  while (live.length < liveImagesMax) await rollOut();
  return [
    { name: "rollouts", everyMs: 17_000, run: rollOut },
    { name: "pulls", everyMs: 4_000, run: pull },
    { name: "aborts", everyMs: 13_000, run: abort },
    { name: "lists", everyMs: 7_000, run: list },
    { name: "visits", everyMs: 110_000, run: visit },
    { name: "kv-clients", everyMs: 9_000, run: createKvClients(site.pdAddress) },
  ];
}

const lists = [
  "/v2/_catalog",
  "/v2/library/app-0/tags/list",
  "/api/v2.0/projects/library/repositories",
  "/api/v2.0/projects/library/repositories/app-0/artifacts",
  "/api/v2.0/audit-logs",
];

/** Each client connects, writes enough to keep the stores flushing, reads it back and leaves. */
function createKvClients(pdAddress: string): Work["run"] {
  const env = createNodeEnv({ service: "endurance", log: { level: "error", format: "json" } });
  return async (turn) => {
    const client = await openClient(
      env,
      { transport: createGrpcTransport() },
      { endpoints: [pdAddress] },
    );
    try {
      const store = client.store();
      const keyOf = (at: number) => Buffer.from(`endurance/${(turn * 10 + at) % keysCount}`);
      const value = randomBytes(48 * 1024);
      const written = await store.transact(async (transaction) => {
        for (let at = 0; at < 10; at++) transaction.put(keyOf(at), value);
      });
      if (written.type !== "committed") throw new Error(`a transaction was ${written.type}`);
      await store.transact(async (transaction) => {
        const found = await transaction.get(keyOf(0));
        assert.ok(found && value.equals(found), "a store returned the wrong value");
      });
    } finally {
      await client.close();
    }
  };
}

function pick<Item>(items: readonly Item[], turn: number): Item {
  const item = items[turn % items.length];
  assert.ok(item !== undefined);
  return item;
}
