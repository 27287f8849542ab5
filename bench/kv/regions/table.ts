// A table of many small regions, and checked read-modify-writes on it.

import assert from "node:assert/strict";
import { forEachConcurrently } from "@sampan/env/async";
import type { KvClient } from "@sampan/kv/client";

const regionsPerStep = 64;
const splitters = 4;
const clients = 64;
const busyRegions = 6;

const startOf = (region: number): string => `table/row/${`${region}`.padStart(8, "0")}`;

export class Table {
  readonly #client: KvClient;
  readonly #regions: number;
  readonly #counters = new Map<string, number>();

  constructor(client: KvClient, regions: number) {
    this.#client = client;
    this.#regions = regions;
  }

  /** Writes two versions of a row for each region, so that GC has work everywhere, and then splits. */
  async create(beforeParts: () => Promise<unknown>): Promise<void> {
    const keys = Array.from({ length: this.#regions }, (_, region) => startOf(region));
    const steps: string[][] = [];
    while (keys.length > 0) steps.push(keys.splice(0, regionsPerStep));
    for (const step of [...steps, ...steps]) {
      const transaction = await this.#client.begin();
      for (const key of step) transaction.put(key, key);
      await transaction.commit();
    }
    const regions = this.#client.regions("transactional");
    await regions.split(steps.slice(1).map(([first = ""]) => first));
    await beforeParts();
    await forEachConcurrently(steps, splitters, (step) => regions.split(step.slice(1)));
  }

  /** Writes to this many regions at once, all over the table. */
  async touch(count: number): Promise<void> {
    await Promise.all(
      Array.from({ length: count }, (_, at) => this.#increment(at / count, "probe")),
    );
  }

  /** Keeps a few regions busy, and returns the number of transactions. */
  async load(seconds: number): Promise<number> {
    const endMs = performance.now() + seconds * 1000;
    let count = 0;
    const run = async (client: number): Promise<void> => {
      for (; performance.now() < endMs; count++) {
        await this.#increment((client % busyRegions) / busyRegions, `${client}/${count % 100}`);
      }
    };
    await Promise.all(Array.from({ length: clients }, (_, client) => run(client)));
    return count;
  }

  async #increment(position: number, name: string): Promise<void> {
    const key = `${startOf(Math.floor(position * this.#regions))}/${name}`;
    const count = this.#counters.get(key) ?? 0;
    const transaction = await this.#client.begin();
    assert.equal(`${(await transaction.get(key)) ?? 0}`, `${count}`, key);
    transaction.put(key, `${count + 1}`);
    await transaction.commit();
    this.#counters.set(key, count + 1);
  }
}
