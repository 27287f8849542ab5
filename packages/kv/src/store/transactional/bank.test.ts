// Property: transfers conserve the total and no client waits forever, whichever process crashes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Env, errorMessage } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Timestamp } from "../../core/index.ts";
import { createMemoryEngine, type MemoryEngine } from "../../engine/memory.ts";
import type { PlacementDriver } from "../placement.ts";
import { BankClient, createOracle, Died } from "./testing/bank-client.ts";
import { type Caller, createCaller } from "./testing/command-caller.ts";
import { beginCommits, createScheduler, wholeRange } from "./testing/command-world.ts";

const accounts = ["a", "b", "c", "d", "e"].map((name) => Buffer.from(name));
const clientsMax = 6;
const auditorsMax = 3;
const transfersEach = 12;

/** A store whose crashes lose its memory and unsynced writes. Calls in flight get no response. */
class MortalStore {
  readonly #env: Env;
  readonly #placement: PlacementDriver;
  #engine: MemoryEngine;
  #running: { readonly call: Caller; readonly death: Promise<never>; readonly die: () => void };

  constructor(env: Env, placement: PlacementDriver) {
    this.#env = env;
    this.#placement = placement;
    this.#engine = createMemoryEngine(env, { delayMsMax: 8, readsPerWait: 5 });
    this.#running = this.#start();
  }

  begin(): Promise<void> {
    return beginCommits(this.#engine);
  }

  readonly call: Caller = (name, request) => {
    const { call, death } = this.#running;
    const answer = call(name, request);
    return Promise.race([answer, death]) as typeof answer;
  };

  crash(): void {
    this.#engine = this.#engine.crash(this.#env.random);
    const { die } = this.#running;
    this.#running = this.#start();
    die();
  }

  #start() {
    const parts = { engine: this.#engine, placement: this.#placement, regions: wholeRange };
    const call = createCaller(createScheduler(this.#env, parts));
    let die = (): void => undefined;
    const death = new Promise<never>((_, reject) => {
      die = () => reject(new Died());
    });
    death.catch(() => undefined);
    return { call, death, die };
  }
}

async function play(seed: number): Promise<number> {
  const world = createSimulatedWorld(seed);
  const { env } = world;
  const placement = createOracle(env);
  const store = new MortalStore(env, placement);
  await world.drive(store.begin());
  const bank = { env, call: store.call, now: placement.now };
  let committed = 0;

  async function runClient(): Promise<void> {
    for (let round = 0; round < transfersEach; round += 1) {
      const client = new BankClient({ ...bank, requestsPerDeath: 25 });
      const from = env.random.int(accounts.length);
      const to = (from + 1 + env.random.int(accounts.length - 1)) % accounts.length;
      const first = accounts[from] ?? noAccount;
      const second = accounts[to] ?? noAccount;
      const commitTs = await client.transfer(first, second).catch(ignoreDeath);
      if (commitTs !== null) committed += 1;
    }
  }

  async function runAuditor(): Promise<void> {
    const auditor = new BankClient({ ...bank, requestsPerDeath: 0 });
    const readAll = async (version: Timestamp): Promise<number[]> => {
      const read = await auditor.readAll(accounts, version).catch(ignoreDeath);
      return read ?? readAll(version);
    };
    for (let round = 0; round < 40; round += 1) {
      const version = placement.now();
      const seen = await readAll(version);
      assert.equal(sum(seen), 0, `${seen} at ${version}`);
      await env.clock.sleep(env.random.int(30));
      assert.deepEqual(await readAll(version), seen, `again at ${version}`);
    }
  }

  async function killStore(): Promise<void> {
    for (let round = 0; round < 3; round += 1) {
      await env.clock.sleep(50 + env.random.int(300));
      store.crash();
    }
  }

  await world.drive(
    Promise.all([
      killStore(),
      ...Array.from({ length: auditorsMax }, () => runAuditor()),
      ...Array.from({ length: clientsMax }, () => runClient()),
    ]),
  );
  await world.runUntilIdle();
  await world.drive(runAuditor());
  return committed;
}

const noAccount = Buffer.alloc(0);

function ignoreDeath(error: unknown): null {
  if (error instanceof Died) return null;
  throw error;
}

function sum(balances: readonly number[]): number {
  return balances.reduce((total, balance) => total + balance, 0);
}

test("transfers conserve the total, whichever process crashes", async () => {
  let committed = 0;
  for (let seed = 1; seed <= 3; seed += 1) {
    try {
      committed += await play(seed);
    } catch (error) {
      throw new Error(`seed ${seed}: ${errorMessage(error)}`, { cause: error });
    }
  }
  assert.ok(committed > 30, `only ${committed} transfers were committed`);
});
