// Disables one safeguard of the stores, to prove that the simulation detects the bug. The bugs are
// planted in wrappers, so the product contains no code for them.

import type { Env } from "@sampan/env";
import type { Engine, WriteBatch } from "@sampan/kv/engine";
import type { Envelope } from "@sampan/kv/store";
import { changed, withoutSync } from "../kv-node/without.ts";
import { withoutWriteOfMerges } from "./without-merges.ts";

export const checks = {
  votes: "a store forgets its vote on restart",
  sync: "a store acknowledges log entries before syncing them",
  quorum: "a leader counts sent entries as acknowledged",
  lease: "a leader's lease lasts too long",
  "split-locks": "a region loses its locks in a split",
  "lost-locks": "prewrites ignore the loss of a pessimistic lock",
  "late-prewrites": "a late prewrite locks a committed key again",
  "merge-write": "a merge drops a write",
  "safe-ts": "a safe timestamp passes a lock",
  "step-down": "a store with a slow disk keeps its leaders",
} as const;

export type Check = keyof typeof checks;

interface Parts {
  readonly data: Engine;
  readonly logs: Engine;
  /** Sends a message from this store. */
  readonly send: (to: number, envelope: Envelope) => void;
}

/** `receive` delivers a message to this store. */
export function partsWithout(
  without: Check | null,
  parts: Parts,
  receive: (envelope: Envelope) => void,
): Parts {
  const { data, logs, send } = parts;
  switch (without) {
    case null:
    case "lease":
    case "late-prewrites":
    case "lost-locks":
      return parts;
    case "votes":
      return { ...parts, logs: withoutVotes(logs) };
    case "sync":
      return { ...parts, logs: withoutLogSync(logs) };
    case "quorum":
      return {
        ...parts,
        send: (to, envelope) => sendAndFakeAck(envelope, receive, () => send(to, envelope)),
      };
    case "merge-write":
      return { ...parts, data: withoutWriteOfMerges(data) };
    case "safe-ts":
      return { ...parts, send: (to, envelope) => send(to, withoutLags(envelope)) };
    case "step-down":
      return { ...parts, send: withoutStepDown(send) };
    case "split-locks":
      return { ...parts, data: withoutLocksOfSplits(data) };
  }
}

/** A store steps down before its next keepalive, so the last one has a score that is still rising. */
const risingScoreMin = 40;

/** Drops the message that completes a leader transfer, while the store reports a slow disk. */
function withoutStepDown(send: Parts["send"]): Parts["send"] {
  let slowScore = 0;
  return (to, envelope) => {
    slowScore = envelope.health?.slowScore ?? slowScore;
    if (envelope.message.type !== "timeout-now" || slowScore < risingScoreMin) send(to, envelope);
  };
}

/** Tells the replicas the round's timestamp, as if the leader had found no locks. */
function withoutLags(envelope: Envelope): Envelope {
  const { safeTs } = envelope;
  if (safeTs === undefined) return envelope;
  return { ...envelope, safeTs: { ...safeTs, lags: safeTs.lags.map(() => 0n) } };
}

const slowness = 20;

/**
 * For the lease bug: timers fire on time, but the monotonic clock runs slow, so leases last too
 * long.
 */
export function envWithout(without: Check | null, env: Env): Env {
  if (without !== "lease") return env;
  const { clock } = env;
  const monotonic = () => clock.monotonic() / slowness;
  return { ...env, clock: { ...clock, monotonic } };
}

/** Matches the key of a peer's term and vote (kv/multiraft/group-records.ts). */
function isHardState(key: Uint8Array): boolean {
  return key.length === 11 && key[0] === 0x01 && key[1] === 0x02 && key[10] === 0x02;
}

function withoutVotes(logs: Engine): Engine {
  return changed(logs, {
    get: (family, key, snapshot) => (isHardState(key) ? null : logs.get(family, key, snapshot)),
  });
}

/** The start of the disk generation record in an encoded write batch. */
const generationRecord = Buffer.of(0x05, 3, 2, 0x01, 0x67);

/**
 * The disk generation is still synced. Otherwise the store would not restart and no checker would
 * run.
 */
function withoutLogSync(logs: Engine): Engine {
  const unsynced = withoutSync(logs);
  return changed(logs, {
    write: (batch, options) => {
      return (batch.encoded().includes(generationRecord) ? logs : unsynced).write(batch, options);
    },
  });
}

function sendAndFakeAck(
  { about, group, message }: Envelope,
  receive: (envelope: Envelope) => void,
  send: () => void,
): void {
  send();
  if (message.type !== "append" || message.entries.length === 0) return;
  const { entries, from, index, to } = message;
  const answer = { ...message, type: "append-response", from: to, to: from } as const;
  receive({ about, group, message: { ...answer, index: index + entries.length, entries: [] } });
}

/** The start of a region record in an encoded write batch: a put into the raft column family. */
const regionRecord = Buffer.of(0x05, 3, 11, 0x01, 0x03);

function withoutLocksOfSplits(data: Engine): Engine {
  const write = (batch: WriteBatch, options: { readonly sync: boolean }) => {
    const bytes = batch.encoded();
    const first = bytes.indexOf(regionRecord);
    const isSplit = first !== -1 && bytes.indexOf(regionRecord, first + 1) !== -1;
    if (isSplit) batch.deleteRange("lock", Buffer.from("z"), Buffer.from("{"));
    return data.write(batch, options);
  };
  return changed(data, { write });
}
