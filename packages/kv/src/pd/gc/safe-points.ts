// The safe points for MVCC garbage collection. First the txn safe point stops transactions below
// it, then the locks below it are resolved, and then old versions are deleted. So the GC safe point
// never exceeds the txn safe point, and neither moves back (PD's pkg/gc).

import { Mutex } from "@sampan/env/async";
import { clientServicePrefix } from "../../core/collection.ts";
import type { Timestamp } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { gcSafePointKey, readNumber, txnSafePointKey, writeNumber } from "../records.ts";
import { type Barrier, Barriers, type BarrierTime, barriersMax } from "./barriers.ts";

export interface Advance {
  readonly before: Timestamp;
  /** Equal to `before` if the target is below it. */
  readonly after: Timestamp;
}

export interface TxnAdvance extends Advance {
  /** The barrier that stopped the safe point short of its target. */
  readonly blocker: Barrier | null;
}

export type BarrierOutcome = "set" | "behind-safe-point" | "too-many";

export class SafePoints {
  readonly #engine: Engine;
  readonly #barriers: Barriers;
  readonly #mutex = new Mutex();
  #txn: Timestamp;
  #gc: Timestamp;

  constructor(engine: Engine, barriers: Barriers, txn: Timestamp, gc: Timestamp) {
    this.#engine = engine;
    this.#barriers = barriers;
    this.#txn = txn;
    this.#gc = gc;
  }

  /** No transaction reads below it. */
  get txn(): Timestamp {
    return this.#txn;
  }

  /** Versions that are visible only below it may have been deleted. */
  get gc(): Timestamp {
    return this.#gc;
  }

  barriers(): readonly Barrier[] {
    return this.#barriers.standing();
  }

  /** Includes the expired barriers that are still stored. */
  storedBarriers(): readonly Barrier[] {
    return this.#barriers.all();
  }

  advanceTxn(target: Timestamp): Promise<TxnAdvance> {
    return this.#mutex.run(() => this.#advanceTxn(target));
  }

  /** Does nothing if the target is above the txn safe point. */
  advanceGc(target: Timestamp): Promise<Advance> {
    return this.#mutex.run(() => this.#advanceGc(target));
  }

  /**
   * For clients with a single safe point. If a barrier blocks the target, the GC safe point stays.
   */
  advanceBoth(target: Timestamp): Promise<Advance> {
    return this.#mutex.run(async () => {
      await this.#advanceTxn(target);
      return this.#advanceGc(target);
    });
  }

  /** Rejects a barrier below the txn safe point, because those versions may already be deleted. */
  setBarrier(barrier: Barrier): Promise<BarrierOutcome> {
    return this.#mutex.run(async () => {
      if (barrier.timestamp < this.#txn) return "behind-safe-point";
      const others = this.barriers().filter(
        (other) => other.id !== barrier.id && isOfClient(other) === isOfClient(barrier),
      );
      if (others.length >= barriersMax) return "too-many";
      await this.#barriers.set(barrier);
      return "set";
    });
  }

  tidyBarriers(): Promise<void> {
    return this.#mutex.run(() => this.#barriers.tidy());
  }

  deleteBarrier(id: string): Promise<Barrier | null> {
    return this.#mutex.run(() => this.#barriers.delete(id));
  }

  async #advanceTxn(target: Timestamp): Promise<TxnAdvance> {
    const before = this.#txn;
    const oldest = this.#barriers.oldest();
    const blocker = oldest !== null && oldest.timestamp < target ? oldest : null;
    const reachable = blocker?.timestamp ?? target;
    if (reachable > before) {
      await writeNumber(this.#engine, txnSafePointKey, reachable);
      this.#txn = reachable;
    }
    return { before, after: this.#txn, blocker };
  }

  async #advanceGc(target: Timestamp): Promise<Advance> {
    const before = this.#gc;
    if (target > before && target <= this.#txn) {
      await writeNumber(this.#engine, gcSafePointKey, target);
      this.#gc = target;
    }
    return { before, after: this.#gc };
  }
}

function isOfClient({ id }: Barrier): boolean {
  return id.startsWith(clientServicePrefix);
}

export async function openSafePoints(engine: Engine, time: BarrierTime): Promise<SafePoints> {
  const barriers = await Barriers.open(engine, time);
  const txn = await readNumber(engine, txnSafePointKey);
  const gc = await readNumber(engine, gcSafePointKey);
  return new SafePoints(engine, barriers, txn ?? 0n, gc ?? 0n);
}
