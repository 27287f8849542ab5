// The kinds of sequences, and the clusters that they run on.

import { Choices } from "./sequences/choices.ts";
import { collection } from "./sequences/gc.ts";
import { lockQueues } from "./sequences/lock-queues.ts";
import { raw } from "./sequences/raw.ts";
import { regions } from "./sequences/regions.ts";
import type { Sequence } from "./sequences/sequence.ts";
import { transactions } from "./sequences/transactions.ts";
import type { WaveOptions } from "./session.ts";
import type { KeySpace } from "./store.ts";

export interface Kind {
  readonly name: string;
  readonly space: KeySpace;
  /** The percentage of all sequences. */
  readonly share: number;
  readonly wave: WaveOptions;
  /** A stalled process can let a wait time out, so a difference counts only if it repeats. */
  readonly hasTimeouts?: boolean;
  readonly generate: (sequence: Sequence) => Promise<void>;
}

const v1: KeySpace = { api: "v1", mode: "transactional" };
const v2: KeySpace = { api: "v2", mode: "transactional" };
const rawV1: KeySpace = { api: "v1", mode: "raw" };
const rawTtl: KeySpace = { api: "v1ttl", mode: "raw" };
const rawV2: KeySpace = { api: "v2", mode: "raw" };

/** Before API V2, a cluster has one kind of keys. */
export const clusters: readonly (readonly KeySpace[])[] = [[v1], [rawV1], [rawTtl], [rawV2, v2]];

const together = { size: 256 };
/** More sequences at once would overload a store, until its connection times out. */
const few = { size: 64 };
const twoPhase = { wave: few, generate: transactions(["two-phase"]) };
const pipelined = {
  wave: few,
  generate: transactions(["pipelined", "pipelined", "two-phase"]),
};
const computed = {
  wave: { ...together, needsMaxTs: true },
  generate: transactions(["async", "async", "one-phase", "two-phase"]),
};
const queues = { wave: { size: 8 }, generate: lockQueues, hasTimeouts: true };
const ranges = { wave: { size: 1 }, generate: regions };

export const kinds: readonly Kind[] = [
  { name: "two-phase", space: v1, share: 20, ...twoPhase },
  { name: "async-commit", space: v1, share: 12, ...computed },
  { name: "pipelined", space: v1, share: 6, ...pipelined },
  { name: "lock-queues", space: v1, share: 8, ...queues },
  { name: "gc", space: v1, share: 5, wave: together, generate: collection },
  { name: "regions", space: v1, share: 2, ...ranges },
  { name: "raw", space: rawV1, share: 9, wave: few, generate: raw },
  { name: "raw-regions", space: rawV1, share: 2, ...ranges },
  { name: "raw-ttl", space: rawTtl, share: 9, wave: few, generate: raw },
  { name: "v2-raw", space: rawV2, share: 9, wave: few, generate: raw },
  { name: "v2-raw-regions", space: rawV2, share: 2, ...ranges },
  { name: "v2-two-phase", space: v2, share: 6, ...twoPhase },
  { name: "v2-async-commit", space: v2, share: 7, ...computed },
  { name: "v2-lock-queues", space: v2, share: 2, ...queues },
  { name: "v2-regions", space: v2, share: 1, ...ranges },
];

const byShare = kinds.flatMap((kind) => Array<Kind>(kind.share).fill(kind));

export function kindOf(seed: number, number: number): Kind {
  return new Choices(seed, `kind ${number}`).pick(byShare);
}
