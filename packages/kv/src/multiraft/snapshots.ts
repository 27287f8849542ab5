// Creates Raft snapshots for peers that need compacted entries. A snapshot is created on demand, in
// the background, and is cached until no peer is receiving it.

import { type Env, errorMessage } from "@sampan/env";
import type { Index, Snapshot } from "@sampan/raft";
import type { Engine } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import { appliedKey, decodeApplied, type GroupId } from "./group-records.ts";
import { expectedBytes, type SnapshotBudget } from "./snapshot-budget.ts";
import { dataFamilies, type StateMachine } from "./state-machine.ts";

/** An unused snapshot is dropped after this long; its peer probably has a new leader. */
const unwantedMsMax = 10_000;
/** About a millisecond of work, after which the scan yields to the event loop. */
const rowsPerTick = 500;

export interface SnapshotDeps {
  readonly data: Engine;
  readonly group: GroupId;
  readonly machine: StateMachine;
  readonly room: SnapshotBudget;
}

interface CachedSnapshot {
  readonly snapshot: Snapshot;
  readonly madeAt: number;
  isTaken: boolean;
}

export class Snapshots {
  readonly #env: Env;
  readonly #deps: SnapshotDeps;
  #cached: CachedSnapshot | null = null;
  /** The index of the snapshot being created, or null if there is none. */
  #making: Index | null = null;
  /** Incremented on each invalidation, so that a snapshot in progress is discarded too. */
  #forgotten = 0;
  #isClosed = false;

  constructor(env: Env, deps: SnapshotDeps) {
    this.#env = env;
    this.#deps = deps;
  }

  /** The index of the snapshot being created or sent, or null if there is none. */
  get index(): Index | null {
    return this.#cached?.snapshot.index ?? this.#making;
  }

  /**
   * Returns the cached snapshot, or null while one is being created; Raft then retries. `applied`
   * is the data's applied index, and `start` is the index after which the log begins.
   */
  take({ applied, start }: { readonly applied: Index; readonly start: Index }): Snapshot | null {
    // The log no longer continues from this snapshot.
    if (this.#cached !== null && this.#cached.snapshot.index < start) this.#drop();
    if (this.#cached !== null) {
      this.#cached.isTaken = true;
      return this.#cached.snapshot;
    }
    if (!this.#isClosed && this.#making === null && this.#deps.room.take()) {
      this.#making = applied;
      void this.#make();
    }
    return null;
  }

  /** Call periodically while no peer is receiving a snapshot. */
  release(): void {
    if (this.#cached === null) return;
    const ageMs = this.#env.clock.monotonic() - this.#cached.madeAt;
    if (this.#cached.isTaken || ageMs > unwantedMsMax) this.#drop();
  }

  /**
   * Invalidates snapshots after a membership change or a split. A new peer rejects one that does not
   * list it, or that overlaps another group on its node, and would be sent it again and again.
   */
  forget(): void {
    this.#drop();
    this.#forgotten += 1;
  }

  /** Drops the snapshot and creates no more. */
  close(): void {
    this.#isClosed = true;
    this.forget();
  }

  #drop(): void {
    if (this.#cached !== null) this.#deps.room.change(-this.#cached.snapshot.data.length);
    this.#cached = null;
  }

  async #make(): Promise<void> {
    const { group, room } = this.#deps;
    const forgotten = this.#forgotten;
    try {
      const snapshot = await this.#read();
      if (snapshot !== null && forgotten === this.#forgotten) {
        this.#cached = { snapshot, madeAt: this.#env.clock.monotonic(), isTaken: false };
        room.change(snapshot.data.length);
      }
    } catch (error) {
      this.#env.log.warn("cannot create a Raft snapshot", { group, error: errorMessage(error) });
    } finally {
      this.#making = null;
      room.change(-expectedBytes);
    }
  }

  async #read(): Promise<Snapshot | null> {
    const { data, group, machine } = this.#deps;
    const view = data.snapshot();
    const batch = createWriteBatch();
    try {
      const state = await data.get("raft", appliedKey(group), view);
      if (state === null) return null;
      const range = await machine.beginSnapshot(batch, view);
      for (const family of dataFamilies) {
        const rows = data.iterate(family, { ...range, reverse: false, snapshot: view });
        try {
          for (let count = 1; await rows.next(); count++) {
            batch.put(family, rows.key, rows.value);
            if (count % rowsPerTick === 0) await this.#env.clock.sleep(1);
          }
        } finally {
          rows.close();
        }
      }
      return { ...decodeApplied(state), data: Buffer.from(batch.encoded()) };
    } finally {
      view.release();
    }
  }
}
