// Gets timestamps from the database's clock.

import type { Clock } from "@sampan/env";
import type { Timestamp } from "../txn/txn.ts";
import { Batcher } from "./batcher.ts";
import type { Database } from "./database.ts";
import { logicalBits, timestampGap } from "./schema-sql.ts";

export interface Timestamps {
  /** For a snapshot: at or above every timestamp that was issued or committed before the call. */
  now(): Promise<Timestamp>;
  /** For a transaction: unique, and above all of those. */
  unique(): Promise<Timestamp>;
  /** Moves the clock forward, to `atLeastMs` if that is ahead, and waits for commits in flight. */
  tick(atLeastMs: number): Promise<Timestamp>;
}

/** Other processes may use up a new gap before this one gets its share. */
const ticksMax = 8;

export function physicalMs(timestamp: Timestamp): number {
  return Number(timestamp >> logicalBits);
}

export function createTimestamps(clock: Clock, database: Database): Timestamps {
  const tick = async (atLeastMs: number) =>
    BigInt(await database.call<string>(`tick(${atLeastMs})`));
  const snapshots = new Batcher<null, Timestamp>(clock, database, {
    batchesInFlightMax: 1,
    weightMax: Number.POSITIVE_INFINITY,
    async send(requests) {
      const now = BigInt(await database.call<string>("now_ts()"));
      return requests.map(() => now);
    },
  });
  const transactions = new Batcher<null, Timestamp>(clock, database, {
    batchesInFlightMax: 1,
    weightMax: timestampGap / 8,
    async send(requests) {
      const count = requests.length;
      for (let ticks = 0; ticks < ticksMax; ticks++) {
        const last = await database.call<string | null>(`issue(${count}, ${ticks > 0})`);
        if (last !== null) return requests.map((_, at) => BigInt(last) - BigInt(count - 1 - at));
        await tick(0);
      }
      throw database.unavailable("too many transactions are starting");
    },
  });
  return { now: () => snapshots.add(null), unique: () => transactions.add(null), tick };
}
