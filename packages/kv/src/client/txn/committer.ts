// Commits a transaction, using Percolator's two-phase commit or one of TiKV's two optimizations:
//
//   one region   1PC: the prewrite commits                          1 round trip
//   few keys     async commit: committed once all keys are locked   1 round trip
//   otherwise    prewrite, get a timestamp, commit the primary      3 round trips
//
// The remaining locks are committed in the background. A client that encounters one in the meantime
// checks the primary.

import { type Env, errorCode, errorMessage } from "@sampan/env";
import type { Timestamp } from "../../core/index.ts";
import { Backoffer, type BackofferOptions } from "../routing/backoffer.ts";
import type { CommitDeps, CommitPlan } from "./commit-plan.ts";
import { failureOf } from "./key-errors.ts";
import { Prewrite } from "./prewrite.ts";
import { TransactionError, undetermined } from "./transaction-error.ts";

/** Rollback is best effort: other clients remove the locks when their TTL expires. */
const rollbackMsMax = 2_000;
const backgroundMsMax = 20_000;

export class Committer {
  readonly #env: Env;
  readonly #deps: CommitDeps;

  constructor(env: Env, deps: CommitDeps) {
    this.#env = env;
    this.#deps = deps;
  }

  /**
   * Returns the commit timestamp. Fails with a `TransactionError`, or with an `IoError` if a store
   * rejects the request or is unreachable. After a failure nothing was or will be written, unless
   * the code is `undetermined`.
   */
  async commit(plan: CommitPlan, options: BackofferOptions): Promise<Timestamp> {
    const backoffer = new Backoffer(this.#env, options);
    const prewrite = new Prewrite(this.#env, this.#deps, plan);
    try {
      const commitTs = await prewrite.run(backoffer);
      if (commitTs === null) return await this.#commitPrimary(plan, backoffer);
      this.#commitInBackground(plan, commitTs, prewrite.lockedKeys);
      return commitTs;
    } catch (error) {
      if (errorCode(error) === "undetermined") throw error;
      if (prewrite.mayHaveCommitted && !(await this.#preventCommit(plan)))
        throw undetermined(error);
      const keys = plan.forUpdateTs === 0n ? prewrite.lockedKeys : keysOf(plan);
      if (keys.length > 0) await this.#rollback(plan.startTs, keys);
      throw error;
    }
  }

  /** Rolls back the transaction's locks on these keys. */
  async #rollback(startVersion: Timestamp, keys: readonly Uint8Array[]): Promise<void> {
    const backoffer = new Backoffer(this.#env, { forMs: rollbackMsMax });
    const requestOf = (each: readonly Uint8Array[]) => ({ startVersion, keys: each });
    try {
      const command = { items: keys, requestOf };
      await this.#deps.commands.sendAll("batchRollback", command, backoffer);
    } catch (error) {
      this.#env.log.debug("background lock cleanup failed", { why: errorMessage(error) });
    }
  }

  /**
   * A prewrite that got no response may have committed the transaction, or may still arrive and do so. A
   * rollback would then race with the clients that find all its locks, and TiKV may discard its record.
   * This check writes a lasting one. Returns true if a key was not prewritten, and now never can be.
   */
  async #preventCommit(plan: CommitPlan): Promise<boolean> {
    const backoffer = new Backoffer(this.#env, { forMs: rollbackMsMax });
    const requestOf = (keys: readonly Uint8Array[]) => ({ startVersion: plan.startTs, keys });
    try {
      const command = { items: keysOf(plan), requestOf };
      const answers = await this.#deps.commands.sendAll("checkSecondaryLocks", command, backoffer);
      return answers.some(
        ({ response: { commitTs, error, locks } }) =>
          error === null && commitTs === 0n && locks.length === 0,
      );
    } catch (error) {
      this.#env.log.debug("cannot check a failed commit", { why: errorMessage(error) });
      return false;
    }
  }

  async #commitPrimary(plan: CommitPlan, backoffer: Backoffer): Promise<Timestamp> {
    const { startTs: startVersion, primary } = plan;
    // Earlier lost responses no longer matter: all locks exist, and they commit nothing on their
    // own.
    backoffer.outcomeUnknown = false;
    for (;;) {
      const commitVersion = await this.#deps.timestamps.next();
      if (commitVersion > plan.maxCommitTs) {
        throw new TransactionError("too-old", "the transaction timed out before it could commit");
      }
      const value = { startVersion, commitVersion, keys: [primary] };
      const { error } = await this.#deps.commands
        .send(primary, { type: "commit", value }, backoffer)
        .catch((cause: unknown) => {
          throw backoffer.outcomeUnknown ? undetermined(cause) : cause;
        });
      if (error === null) {
        const others = keysOf(plan).filter((key) => Buffer.compare(key, primary) !== 0);
        this.#commitInBackground(plan, commitVersion, others);
        return commitVersion;
      }
      // CommitTsExpired: a reader pushed min_commit_ts, so retry with a later timestamp.
      if (error.commitTsExpired === null) throw failureOf(error);
    }
  }

  #commitInBackground(
    { startTs: startVersion }: CommitPlan,
    commitVersion: Timestamp,
    keys: readonly Uint8Array[],
  ): void {
    if (keys.length === 0 || this.#deps.background.isFull) return;
    const backoffer = new Backoffer(this.#env, { forMs: backgroundMsMax });
    const requestOf = (each: readonly Uint8Array[]) => ({
      startVersion,
      commitVersion,
      keys: each,
    });
    const committing = this.#deps.commands.sendAll("commit", { items: keys, requestOf }, backoffer);
    this.#deps.background.add(committing);
  }
}

function keysOf({ mutations }: CommitPlan): readonly Uint8Array[] {
  return mutations.map(({ key }) => key);
}
