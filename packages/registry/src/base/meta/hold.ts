// The hold: while the metadata may be stale, or may belong to a copy, work that cannot be undone waits.
//
// Every loop and job kind declares its effects, and this file decides which of them wait for which
// reason. loop-runner.ts and the job worker apply that. Work with mixed effects asks `reasonToWait`.
// The hold is computed from the records of its reasons, so it ends when they do.
//
// A doubted leap of the clock stops no work as a whole. Its scope is the time that the leap skipped,
// which ages/ages.ts leaves out of every age.

import type { Problem } from "@sampan/env/health";
import type { Reader } from "@sampan/kv/txn";
import { type Copy, isCertain, readVerdict } from "./copy.ts";
import { type Epoch, type Loss, readEpoch } from "./epoch.ts";

export type Effect =
  /** Deletes bytes from the blob store, or the last records that name them. */
  | "deletes-blobs"
  /** Deletes images, names or history because of a rule, a limit or their age. */
  | "deletes-by-rule"
  /** Replaces tags in this registry, as a user has asked. */
  | "overwrites"
  /** Passes single changes on to another system. */
  | "sends"
  /** Copies whatever a rule selects, to or from another system. */
  | "sends-by-rule"
  /** Replaces or deletes something in another system, or speaks to it in the installation's name. */
  | "acts-as-original"
  | "writes-backups"
  | "prunes-backups";

/** The runner holds neither "none" nor "mixed". Mixed work asks `reasonToWait` for each of its parts. */
export type Effects = "none" | "mixed" | readonly Effect[];

interface Scope {
  readonly effects: readonly Effect[];
  /** These effects wait only in work that was queued until then, on the wall clock. */
  readonly older?: { readonly effects: readonly Effect[]; readonly untilMs: number };
  /** What waits, as a sentence. */
  readonly waiting: string;
}

export interface HoldReason extends Scope {
  readonly kind: "loss" | Copy["kind"];
  /** A sentence without its full stop. */
  readonly cause: string;
  /** The command that ends it. */
  readonly command: string;
  readonly sinceMs: number | undefined;
}

/** It is empty while nothing waits. */
export type Hold = readonly HoldReason[];

/** Held work is examined again after this time, in case no process has seen the hold end. */
export const heldMsMax = 30 * 60_000;

/** Its reads share one request with those that the caller begins at the same time. */
export async function readHold(reader: Reader): Promise<Hold> {
  const [epoch, copy] = await Promise.all([readEpoch(reader), readVerdict(reader)]);
  return [
    ...(copy ? [isCertain(copy) ? copyReason(copy) : unconfirmedReason(copy)] : []),
    ...(epoch.loss ? [lossReason(epoch, epoch.loss)] : []),
  ];
}

/** Returns null if the work may run. Work without `queuedMs` counts as new. */
export function reasonToWait(hold: Hold, effects: Effects, queuedMs?: number): HoldReason | null {
  if (!mayWait(effects)) return null;
  const holds = (scope: Pick<Scope, "effects">) =>
    effects.some((each) => scope.effects.includes(each));
  const holdsOlder = ({ older }: Scope) =>
    older !== undefined && queuedMs !== undefined && queuedMs <= older.untilMs && holds(older);
  return hold.find((reason) => holds(reason) || holdsOlder(reason)) ?? null;
}

/** Returns null if new work with this effect may run. */
export async function readReasonToWait(reader: Reader, effect: Effect): Promise<HoldReason | null> {
  return reasonToWait(await readHold(reader), [effect]);
}

/** Returns when an administrator last ended a loss, or 0. Work that was held is late only from then on. */
export async function readReleasedMs(reader: Reader): Promise<number> {
  return (await readEpoch(reader)).settledMs ?? 0;
}

export function mayWait(effects: Effects): effects is readonly Effect[] {
  return Array.isArray(effects);
}

/** Returns a text that changes whenever the scope does. It is empty for an empty hold. */
export function scopeKey(hold: Hold): string {
  return hold.map(({ kind, older }) => `${kind}:${older?.untilMs ?? ""}`).join();
}

/** For the log or the status of work that waits. */
export function waitingText({ cause, command }: HoldReason): string {
  return `on hold until \`${command}\` (see \`sampan doctor\`). ${cause}`;
}

/** Each reason has one finding, which says what waits. */
export function problemOf(reason: HoldReason): Pick<Problem, "message" | "sinceMs"> {
  return { message: `${reason.cause}. ${reason.waiting}`, sinceMs: reason.sinceMs };
}

/**
 * The store may lack a label that protects an image, or the change that corrected a rule. Work from before
 * the loss may have been done or stopped since. What a user does now rests on nothing that was lost.
 */
function lossReason({ isOver, keepsBeforeMs }: Epoch, { evidence, noticedMs }: Loss): HoldReason {
  // A further loss leaves `noticedMs` as it is, but each new epoch raises `keepsBeforeMs`.
  const times = [noticedMs, keepsBeforeMs].filter((ms) => ms !== undefined);
  const untilMs =
    isOver === true || times.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...times);
  return {
    kind: "loss",
    cause: `The metadata store has lost commits: ${evidence}`,
    effects: ["deletes-blobs", "deletes-by-rule", "sends-by-rule", "prunes-backups"],
    older: { effects: ["sends", "overwrites"], untilMs },
    waiting:
      "No blobs are deleted. Retention, expiry, cache eviction, the pruning of backups, full runs of " +
      "replication and preheats, and the copies and restores that were queued before the loss wait.",
    command: "sampan store accept-loss",
    sinceMs: noticedMs,
  };
}

/** The metadata is a copy's own, but every other system is the original's, and the blobs may be. */
function copyReason({ kind, original, sinceMs }: Copy): HoldReason {
  const of = original === undefined ? "another registry" : `the registry at ${original}`;
  return {
    kind,
    cause: `This registry is a ${kind === "found" ? `copy of ${of}` : "disconnected copy"}`,
    effects: [
      "deletes-blobs",
      "sends",
      "sends-by-rule",
      "acts-as-original",
      "writes-backups",
      "prunes-backups",
    ],
    waiting:
      "No blobs are deleted. Replication, preheats, webhooks, audit forwarding, the refresh of OIDC " +
      "tokens, and scheduled backups with their pruning wait.",
    command: "sampan store connect",
    sinceMs,
  };
}

/** Blobs that the original may share are guarded by its claim, so those of a restore are still collected. */
function unconfirmedReason({ kind, sinceMs }: Copy): HoldReason {
  const event = kind === "restored" ? "was restored from a backup" : "has a new storage location";
  return {
    kind,
    cause: `This registry ${event}, so it may be a copy`,
    effects: ["acts-as-original", "prunes-backups"],
    waiting:
      "It replicates new content and makes backups, but overwrites and deletes nothing at replicas, in " +
      "backups or among shared blobs. Webhooks, audit forwarding and the refresh of OIDC tokens wait. " +
      "A webhook delivery is given up after 7 days. A project that you make private stays open at replicas.",
    command: "sampan store connect",
    sinceMs,
  };
}
