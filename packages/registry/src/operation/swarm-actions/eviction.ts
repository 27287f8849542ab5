// Evicts or readmits a node on every supernode, and finds out which of them have applied that.

import type { Clock } from "@sampan/env";
import type { ApiEviction } from "../../base/index.ts";
import type { Surveyed } from "./supernodes.ts";

/** `nodeName` is present if the node is connected to a supernode, or was recently. */
type Named<Value> = Value & { readonly nodeName?: string | undefined };
type Outcome = ApiEviction["supernodes"][number];

export interface EvictionChange {
  readonly node: string;
  readonly isEvicted: boolean;
}

/** A supernode applies its own change within a second, and then sends it to the others. */
const confirmMsMax = 5_000;
const pollMs = 200;

export async function changeEverywhere(
  clock: Clock,
  surveyed: readonly Surveyed[],
  change: EvictionChange,
): Promise<Named<ApiEviction>> {
  const outcomes = await Promise.all(surveyed.map((each) => changeOn(clock, each, change)));
  const asked = new Set(surveyed.map(({ state }) => state?.address));
  const known = new Set(surveyed.flatMap(({ state }) => state?.other_supernodes ?? []));
  const reason = "this registry cannot ask it: it is down or not in --supernode-urls";
  const unasked = [...known.difference(asked)];
  return {
    supernodes: [
      ...outcomes.map(({ nodeName: _nodeName, ...outcome }) => outcome),
      ...unasked.map((name) => ({ name, confirmed: false, reason })),
    ],
    nodeName: outcomes.find(({ nodeName }) => nodeName)?.nodeName,
  };
}

async function changeOn(
  clock: Clock,
  { name, port, access, state, reason = "" }: Surveyed,
  { node, isEvicted }: EvictionChange,
): Promise<Named<Outcome>> {
  if (state === undefined) return { name, confirmed: false, reason };
  const path = `/nodes/evictions/${node}`;
  const endMs = clock.monotonic() + confirmMsMax;
  // A supernode that does not allow the change still takes it from the others.
  let called = await port.call(access !== "all" ? "GET" : isEvicted ? "PUT" : "DELETE", path);
  const told = called.ok ? called.value["name"] : undefined;
  const names = { name, nodeName: typeof told === "string" ? told : undefined };
  while (called.ok && called.value["evicted"] !== isEvicted) {
    if (clock.monotonic() >= endMs) {
      return { ...names, confirmed: false, reason: reason || "it has not applied the change yet" };
    }
    await clock.sleep(pollMs);
    called = await port.call("GET", path);
  }
  return called.ok
    ? { ...names, confirmed: true }
    : { ...names, confirmed: false, reason: called.error.message };
}
