// The steady load. The amount of live content is constant, but it keeps being replaced.

import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import {
  abortPull,
  abortPush,
  deleteImage,
  type Image,
  pullImage,
  pullManifest,
  pushImage,
  send,
} from "./images.ts";
import { withStore, writeAndRead } from "./keys.ts";
import type { Work } from "./pace.ts";
import { leak } from "./servers.ts";
import type { Site } from "./site.ts";

const liveImagesMax = 15;
/** The oldest images are not pulled, so that no pull meets a deletion. */
const pulledImagesMax = 8;
const keysCount = 200;
/** Cheap requests come in bursts of this many, so that a small leak in each adds up to megabytes. */
const burstSize = 25;

/**
 * First rolls out enough images to fill the caches of the supernode and the agents. Each server leaks
 * `leakBytes` for each request of a burst.
 */
export async function createMix(site: Site, leakBytes: number): Promise<Work[]> {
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
  const burst = (turn: number) =>
    withStore(site, async (store) => {
      const request = async (number: number) => {
        const pulls = sources.map((source) => pullManifest(source, someImage(number)));
        await Promise.all([...pulls, writeAndRead(store, [`small/${number % keysCount}`], 16)]);
        if (leakBytes > 0) for (const server of site.measured) leak(server, leakBytes);
      };
      await Promise.all(numbersOf(turn, burstSize).map(request));
    });
  // These values keep the stores flushing.
  const writeLarge = (turn: number) => {
    const keys = numbersOf(turn, 10).map((number) => `large/${number % keysCount}`);
    return withStore(site, (store) => writeAndRead(store, keys, 48 * 1024));
  };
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
    { name: "visits", everyMs: 110_000, isLong: true, run: visit },
    { name: "kv-writes", everyMs: 9_000, run: writeLarge },
    { name: "bursts", everyMs: 5_000, run: burst },
  ];
}

const lists = [
  "/v2/_catalog",
  "/v2/library/app-0/tags/list",
  "/api/v2.0/projects/library/repositories",
  "/api/v2.0/projects/library/repositories/app-0/artifacts",
  "/api/v2.0/audit-logs",
];

function numbersOf(turn: number, count: number): number[] {
  return Array.from({ length: count }, (_, at) => turn * count + at);
}

function pick<Item>(items: readonly Item[], turn: number): Item {
  const item = items[turn % items.length];
  assert.ok(item !== undefined);
  return item;
}
