// The PD instance of the leading member. It reads the local records and writes through Raft. It
// lasts for one term: a re-elected member creates a new one, since another leader may have written
// in between.

import { setMaxListeners } from "node:events";
import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import type { Term } from "@sampan/raft";
import type { Engine, WriteBatch } from "../../engine/engine.ts";
import { withWrites } from "../../engine/with-writes.ts";
import type { Group } from "../../multiraft/group.ts";
import type { Groups } from "../../multiraft/groups.ts";
import { CallRefused } from "../../rpc/handlers.ts";
import {
  createPlacementDriver,
  type LocalPlacementDriver,
  type PlacementDriverOptions,
} from "../pd.ts";
import { discardUnfinishedRebuild } from "../rebuild-batches.ts";
import type { MemberRegions } from "./member-regions.ts";

export interface PdLeaderDeps {
  readonly regions: MemberRegions;
  readonly data: Engine;
  readonly groups: Groups;
  readonly group: Group;
}

const busyMs = 5;

export class PdLeader {
  readonly term: Term;
  readonly driver: LocalPlacementDriver;
  /** An engine whose writes are replicated to all members. */
  readonly engine: Engine;
  readonly #over = new AbortController();
  /** Rejects the running calls. Adding a listener to the signal would visit those of all streams. */
  readonly #calls = new Set<(reason: unknown) => void>();

  private constructor(term: Term, engine: Engine, driver: LocalPlacementDriver) {
    this.term = term;
    this.engine = engine;
    this.driver = driver;
    // Every client and store stream listens to this signal.
    setMaxListeners(0, this.#over.signal);
  }

  /** Fails with an IoError if the member loses the leadership or its disk fails. */
  static async begin(
    env: Env,
    deps: PdLeaderDeps,
    options: Omit<PlacementDriverOptions, "engine">,
  ): Promise<PdLeader> {
    const { data, group, groups } = deps;
    const { term } = group.node.status;
    // After this read, all writes of earlier leaders are applied locally.
    await groups.read(group);
    let replacing: Promise<void> | null = null;
    const write = async (batch: WriteBatch, isReplacement = false): Promise<void> => {
      const changes = Buffer.from(batch.encoded());
      for (;;) {
        if (!leadsIn(group, term)) throw new IoError("not-leader", "another member is the leader");
        if (replacing !== null && !isReplacement) throw beingRebuilt();
        try {
          return await groups.propose(group, changes);
        } catch (error) {
          // Retry, because a leader transfer may fail and leave this member the leader.
          const mayPass = errorCode(error) === "busy" || errorCode(error) === "not-leader";
          if (!mayPass || groups.hasFailed) throw error;
          await env.clock.sleep(busyMs);
        }
      }
    };
    const engine = withWrites(data, (batch) => write(batch));
    const writeAll = async (batches: Iterable<WriteBatch>): Promise<void> => {
      for (const batch of batches) await write(batch, true);
    };
    const replaceRecords = async (batches: Iterable<WriteBatch>): Promise<void> => {
      if (replacing !== null || pdLeader.signal.aborted) throw beingRebuilt();
      replacing = writeAll(batches).finally(() => pdLeader.end());
      await replacing;
    };
    await discardUnfinishedRebuild(engine);
    const regionMap = await deps.regions.lend();
    const driver = await createPlacementDriver(env, {
      ...options,
      engine,
      regionMap,
      replaceRecords,
    }).catch((error: unknown) => {
      deps.regions.endLoan();
      throw error;
    });
    const pdLeader: PdLeader = new PdLeader(term, engine, driver);
    driver.run(pdLeader.signal).catch((error: unknown) => {
      if (!(error instanceof IoError)) throw error;
      // The next instance would discard the regions that a running rebuild has written.
      if (replacing !== null) return;
      // A write's outcome may be unknown. The next instance reloads the records.
      env.log.debug("restarting the placement driver leader after an error", {
        error: errorMessage(error),
      });
      pdLeader.end();
    });
    return pdLeader;
  }

  /** Aborted when this instance stops serving. */
  get signal(): AbortSignal {
    return this.#over.signal;
  }

  /** Rejects as soon as this instance stops serving. The work itself continues. */
  unlessEnded<Value>(work: Promise<Value>): Promise<Value> {
    return new Promise((resolve, reject) => {
      if (this.signal.aborted) reject(this.signal.reason);
      this.#calls.add(reject);
      void work.then(resolve, reject).then(() => this.#calls.delete(reject));
    });
  }

  end(): void {
    this.#over.abort(notLeader());
    for (const reject of this.#calls) reject(this.signal.reason);
  }
}

function beingRebuilt(): IoError {
  return new IoError("not-leader", "PD is being rebuilt");
}

export function leadsIn({ node }: Group, term: Term): boolean {
  const { role, term: now } = node.status;
  return role === "leader" && now === term;
}

/**
 * Clients switch members on "not leader"; older ones match "is not leader" (tikv/pd, client/errs).
 */
export function notLeader(): CallRefused {
  return new CallRefused("unavailable", "this member is not leader");
}
