// Swarm statistics from the members' progress reports: totals, rates, and the download time
// relative to the lower bound that bandwidth sets.

import { BoundedCache } from "@sampan/env/cache";
import type { MessageOf } from "../../wire/messages.ts";
import type { ReceivedBytes } from "./status.ts";

type Progress = Omit<MessageOf<"progress">, "channel">;

interface MemberStatistics {
  readonly sinceMs: number;
  last: Progress;
  lastMs: number;
  /** The time of the last report with newly received bytes. */
  receivedMs: number;
}

const nothing: Progress = {
  type: "progress",
  fromPeers: 0,
  fromSupernode: 0,
  fromSource: 0,
  sent: 0,
};

/** Minimum interval for a rate sample, so that bursts do not count as bandwidth. */
const rateMsMin = 900;
/** A member that has reported no new bytes for this long no longer counts as downloading. */
const downloadingMs = 15_000;
/** Limit on the disconnected nodes whose last report is remembered. The oldest is dropped. */
const departedMax = 1_000;
/** Beyond this many members, the last report of one that leaves with the whole blob is dropped. */
const detailedMax = 64;

const origins = ["fromPeers", "fromSupernode", "fromSource"] as const;

export type ByteCounts = Record<keyof ReceivedBytes, number>;

export function noBytes(): ByteCounts {
  return { fromPeers: 0, fromSupernode: 0, fromSource: 0 };
}

export function addBytes(total: ByteCounts, added: ReceivedBytes): void {
  for (const origin of origins) total[origin] += added[origin];
}

export class SwarmStatistics<Member> {
  readonly #bytes: number;
  readonly #members = new Map<Member, MemberStatistics>();
  /** Members that left with the whole blob. There are too many to store their reports. */
  readonly #retired = new Set<Member>();
  /** The last reports of disconnected nodes, by node ID. */
  readonly #departed = new BoundedCache<string, Progress | "retired">({ max: departedMax });
  readonly totals: ByteCounts = noBytes();
  /** The highest download and upload rates of any member, in bytes per millisecond. */
  readonly #best = { down: 0, up: 0 };
  #slowestMs = 0;
  #completed = 0;

  constructor(bytes: number) {
    this.#bytes = bytes;
  }

  /** Records a progress report and returns the newly received bytes. `now` is monotonic. */
  note(member: Member, progress: Progress, now: number, node = ""): ReceivedBytes {
    const known = this.#members.get(member) ?? {
      sinceMs: now,
      last: this.#countedBefore(member, node, progress),
      lastMs: now,
      receivedMs: Number.NEGATIVE_INFINITY,
    };
    this.#members.set(member, known);
    // A member that entered again counts from 0.
    const isReset = origins.some((origin) => progress[origin] < known.last[origin]);
    const before = isReset ? nothing : known.last;
    const added = noBytes();
    for (const origin of origins) added[origin] = progress[origin] - before[origin];
    addBytes(this.totals, added);
    const received = receivedBytes(added);
    if (received > 0) known.receivedMs = now;
    const passedMs = now - known.lastMs;
    if (passedMs >= rateMsMin) {
      this.#best.down = Math.max(this.#best.down, received / passedMs);
      this.#best.up = Math.max(this.#best.up, (progress.sent - before.sent) / passedMs);
    }
    if (receivedBytes(before) < this.#bytes && receivedBytes(progress) >= this.#bytes) {
      this.#completed += 1;
      this.#slowestMs = Math.max(this.#slowestMs, now - known.sinceMs);
    }
    known.last = progress;
    known.lastMs = now;
    return added;
  }

  /** Handles a member that has left the swarm and is still connected. */
  retire(member: Member): void {
    if (this.#members.size <= detailedMax) return;
    if (this.hasReceivedAll(member) && this.#members.delete(member)) this.#retired.add(member);
  }

  forget(member: Member, node = ""): void {
    if (this.#retired.delete(member)) this.#departed.set(node, "retired");
    const known = this.#members.get(member);
    this.#members.delete(member);
    if (known === undefined) return;
    this.#departed.set(node, known.last);
  }

  /** A seeder that reconnects repeats the counts of its finished download. */
  #countedBefore(member: Member, node: string, progress: Progress): Progress {
    const last = this.#retired.delete(member) ? "retired" : (this.#departed.get(node) ?? nothing);
    this.#departed.delete(node);
    // A seeder reports only when it has sent pieces. Any other report is of a new download.
    if (last === "retired") {
      return progress.sent > 0 && receivedBytes(progress) >= this.#bytes ? progress : nothing;
    }
    return origins.every((origin) => progress[origin] === last[origin]) ? last : nothing;
  }

  /** Returns true if the member has reported receiving the whole blob. */
  hasReceivedAll(member: Member): boolean {
    return receivedBytes(this.#members.get(member)?.last ?? nothing) >= this.#bytes;
  }

  /** Returns how many members are receiving the blob now, and their bytes so far. */
  inProgress(now: number): { readonly members: number; readonly bytes: number } {
    const found = { members: 0, bytes: 0 };
    for (const { last, receivedMs } of this.#members.values()) {
      if (now - receivedMs > downloadingMs || receivedBytes(last) >= this.#bytes) continue;
      found.members += 1;
      found.bytes += receivedBytes(last);
    }
    return found;
  }

  /**
   * Returns the slowest complete member's time divided by the lower bound, or null until a member
   * completes. For N copies of F bytes with uplinks u, downlinks d and supernode uplink us, the
   * bound is max(F/us, F/d, N·F/(us + N·u)). Each rate is the best one observed.
   */
  ratioToLimit(supernodeRate: number): number | null {
    const { down, up } = this.#best;
    const members = this.#completed;
    if (members === 0 || down === 0 || supernodeRate === 0) return null;
    const bytes = this.#bytes;
    const limitMs = Math.max(
      bytes / supernodeRate,
      bytes / down,
      (members * bytes) / (supernodeRate + members * up),
    );
    return this.#slowestMs / limitMs;
  }
}

function receivedBytes({ fromPeers, fromSource, fromSupernode }: ReceivedBytes): number {
  return fromPeers + fromSource + fromSupernode;
}
