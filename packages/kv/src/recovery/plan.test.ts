import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { Pacer } from "../pd/pacer.ts";
import type { ReplicaState, StoreState } from "../store/replicas/forced-recovery.ts";
import { type KeyRange, planRecovery } from "./plan.ts";

/** `range` is like "a-m", with an empty side for no bound. The voters are on `stores`. */
function replica(
  id: number,
  range: string,
  stores: readonly number[],
  { version = 1, ...state }: Partial<ReplicaState> & { readonly version?: number } = {},
): ReplicaState {
  const [start = "", end = ""] = range.split("-");
  const region = {
    id,
    startKey: Buffer.from(start),
    endKey: end === "" ? null : Buffer.from(end),
    epoch: { confVersion: 1, version },
    peers: stores.map((storeId) => ({ id: 100 * id + storeId, storeId, role: "voter" as const })),
  };
  const log = { lastTerm: 1, lastIndex: 1, hasUnapplied: false };
  return { region, isFrozen: false, isPinned: false, ...log, ...state };
}

const show = ({ endKey, startKey }: KeyRange) => `${startKey}-${endKey ?? ""}`;

/** The survivors are the stores 1, 2 and so on. */
async function stepsOf(
  ...stores: readonly (readonly ReplicaState[] | StoreState)[]
): Promise<readonly string[]> {
  const states = stores.map((each, at): [number, StoreState] => {
    return [at + 1, "replicas" in each ? each : { replicas: each, tombstones: new Map() }];
  });
  const world = createSimulatedWorld(1);
  const { steps } = await world.drive(planRecovery(new Map(states), new Pacer(world.env.clock, 2)));
  return steps.map((step) => {
    const what = step.type === "replace" ? `[${step.ranges.map(show)}]` : "log";
    return `store ${step.storeId}: ${step.replica?.id ?? "new"} ${what}`;
  });
}

test("a later term beats a longer log, and only that log is applied", async () => {
  const five = [1, 2, 7, 8, 9];
  const long = replica(1, "-", five, { lastIndex: 9, hasUnapplied: true });
  const late = replica(1, "-", five, { lastTerm: 2, lastIndex: 5, hasUnapplied: true });
  assert.deepEqual(await stepsOf([long], [late]), ["store 2: 1 log"]);
  assert.deepEqual(await stepsOf([long], [{ ...late, hasUnapplied: false }]), ["store 2: 1 [-]"]);
});

test("a replica that missed a split keeps only the keys that no newer replica has", async () => {
  const stale = replica(1, "-", [1, 8, 9]);
  const middle = replica(2, "f-m", [2, 3, 9], { version: 3 });
  const last = replica(1, "t-", [3, 8, 9], { version: 3 });
  assert.deepEqual(await stepsOf([stale], [middle], [middle, last]), [
    "store 3: 1 [t-]",
    "store 1: 1 [-f,m-t]",
  ]);
});

test("an outdated replica is destroyed once a live region has its keys", async () => {
  const recovered = replica(5, "-", [2], { version: 100 });
  assert.deepEqual(await stepsOf([replica(1, "-", [1, 8, 9])], [recovered]), ["store 1: 1 []"]);
});

test("a store that has left a region does not count towards its quorum", async () => {
  const stale = [replica(1, "-", [1, 2, 9])];
  assert.deepEqual(await stepsOf(stale, []), []);
  const left = { replicas: [], tombstones: new Map([[1, 4]]) };
  assert.deepEqual(await stepsOf(stale, left), ["store 1: 1 [-]"]);
});

test("no empty region is created where a live region may still apply a split", async () => {
  const split = replica(1, "m-", [1, 2, 9], { version: 2 });
  assert.deepEqual(await stepsOf([split], [replica(1, "-", [1, 2, 9])]), []);
  assert.deepEqual(await stepsOf([split], [split]), ["store 1: new [-m]"]);
});

test("the source of a merge is kept for as long as its target may need it", async () => {
  const source = replica(1, "-m", [1, 8, 9], { isFrozen: true, isPinned: true });
  assert.deepEqual(await stepsOf([source, replica(2, "m-", [1, 8, 9])]), ["store 1: 2 [m-]"]);
});

test("a frozen region with a quorum gives way to the region that it was merged into", async () => {
  const source = replica(1, "-m", [2, 3, 9], { version: 2, isFrozen: true });
  const merged = replica(2, "-", [1, 8, 9], { version: 4 });
  assert.deepEqual(await stepsOf([merged], [source], [source]), ["store 1: 2 [-]"]);
});
