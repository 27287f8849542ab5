// Simulated nodes that lose power, and a network that drops, delays and duplicates messages.

import assert from "node:assert/strict";
import { type Env, IoError } from "@sampan/env";
import type { SimulatedProcess, SimulatedWorld } from "@sampan/env/simulated";
import { createMemoryEngine, type MemoryEngine } from "../../engine/memory.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";

const diskDelayMsMax = 3;

export class FailingNode {
  readonly #world: SimulatedWorld;
  readonly #name: string;
  #lives = 0;
  /** The process that has run since the last power loss. */
  life: SimulatedProcess;
  logs: MemoryEngine;
  data: MemoryEngine;

  constructor(world: SimulatedWorld, name: string) {
    this.#world = world;
    this.#name = name;
    this.life = this.#begin();
    const { env } = this.life;
    this.logs = createMemoryEngine(env, { delayMsMax: diskDelayMsMax });
    this.data = createMemoryEngine(env, { delayMsMax: diskDelayMsMax });
  }

  /** Loses a random part of the unsynced writes. Resolves when the node is back. */
  async losePower(awayMs: number): Promise<void> {
    const { clock, random } = this.#world.env;
    this.life.kill();
    this.life = this.#begin();
    this.logs = this.logs.crash(random, this.life.env);
    this.data = this.data.crash(random, this.life.env);
    await clock.sleep(awayMs);
  }

  /** Copies both engines. The returned function restores the copy, as of the next power loss. */
  async backUp(): Promise<() => void> {
    const { env } = this.#world;
    const [logs, data] = await Promise.all([copyOf(env, this.logs), copyOf(env, this.data)]);
    return () => {
      this.logs = logs;
      this.data = data;
    };
  }

  #begin(): SimulatedProcess {
    this.#lives += 1;
    return this.#world.process(`${this.#name}-${this.#lives}`);
  }
}

async function copyOf(env: Env, engine: MemoryEngine): Promise<MemoryEngine> {
  const batch = createWriteBatch();
  const all = { lower: Buffer.of(0), upper: Buffer.of(0xff), reverse: false, snapshot: null };
  for (const family of ["default", "lock", "write", "raft"] as const) {
    const rows = engine.iterate(family, all);
    while (await rows.next()) batch.put(family, rows.key, rows.value);
    rows.close();
  }
  const copy = createMemoryEngine(env, { delayMsMax: diskDelayMsMax });
  await copy.write(batch, { sync: true });
  return copy;
}

export class FailingNetwork {
  readonly #env: Env;
  /** If true, every message arrives exactly once and quickly. */
  isCalm = false;

  constructor(env: Env) {
    this.#env = env;
  }

  /** Calls `arrive` for each delivery of a message. */
  carry(arrive: () => void): void {
    const { clock, random } = this.#env;
    if (!this.isCalm && random.int(30) === 0) return;
    const copies = !this.isCalm && random.int(30) === 0 ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      clock.timer(random.int(this.isCalm ? 3 : 30), arrive);
    }
  }
}

const answerMsMax = 2_000;

/** Returns false if the work failed or timed out. A killed node never responds. */
export async function isDone({ clock }: Env, work: Promise<void>): Promise<boolean> {
  const answer = work.then(
    () => true,
    (error: unknown) => {
      assert.ok(error instanceof IoError, String(error));
      return false;
    },
  );
  return await Promise.race([answer, clock.sleep(answerMsMax).then(() => false)]);
}

/** Returns the keys of the default column family that start with `z`, without that prefix. */
export async function keysOf({ data }: FailingNode): Promise<string[]> {
  const bounds = { lower: Buffer.from("z"), upper: Buffer.from("{"), reverse: false };
  const rows = data.iterate("default", { ...bounds, snapshot: null });
  const keys: string[] = [];
  while (await rows.next()) keys.push(rows.key.toString().slice(1));
  rows.close();
  return keys;
}
