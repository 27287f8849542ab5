// Sends commits. Those of one batch share a SQL transaction, and so one flush of the server's log.

import type { Env } from "@sampan/env";
import type { Key, Timestamp } from "../txn/txn.ts";
import type { WriteBuffer } from "../txn/write-buffer.ts";
import { Batcher } from "./batcher.ts";
import type { Database } from "./database.ts";
import { NoReplyError } from "./errors.ts";
import { bytesArrayLiteral } from "./literals.ts";

export interface CommitRequest {
  readonly readTs: Timestamp;
  readonly writes: WriteBuffer;
  /** The owner of the transaction's hot locks, which the commit releases whatever its result. */
  readonly lockOwner: Timestamp | null;
}

export type CommitResult =
  | { readonly type: "committed"; readonly commitTs: Timestamp }
  /** With `locked`, another transaction holds a hot lock on the key. */
  | { readonly type: "conflict" | "locked"; readonly key: Key | null }
  | { readonly type: "too-old" }
  | { readonly type: "undetermined" };

export type Commit = (request: CommitRequest) => Promise<CommitResult>;

interface Row {
  readonly outcome: "committed" | "conflict" | "locked" | "too-old";
  readonly ts: string;
  readonly key_position: number;
}

const batchBytesMax = 1024 * 1024;
/** Keeps a batch's reply within the server's send buffer, so it never blocks under the lock. */
const batchCommitsMax = 48;

export function createCommit(env: Env, database: Database): Commit {
  const batcher = new Batcher<string, Row>(env.clock, database, {
    batchesInFlightMax: 1,
    weightMax: batchBytesMax,
    send: (statements) => database.runOnce<Row>(statements),
  });
  return async ({ readTs, writes, lockOwner }) => {
    const mutations = writes.sorted();
    const written = mutations.filter(({ type }) => type !== "lock");
    const locked = mutations.filter(({ type }) => type === "lock");
    const keys = [...written, ...locked].map(({ key }) => key);
    const values = written.map(({ type, value }) => (type === "put" ? value : null));
    const sql = `SELECT * FROM ${database.schema}.commit(${readTs}, ${lockOwner ?? 0},
      ${bytesArrayLiteral(keys)}, ${bytesArrayLiteral(values)})`;
    try {
      const row = await batcher.add(sql, Math.max(writes.bytes, batchBytesMax / batchCommitsMax));
      if (row.outcome === "committed") return { type: "committed", commitTs: BigInt(row.ts) };
      if (row.outcome === "too-old") return { type: "too-old" };
      return { type: row.outcome, key: keys[row.key_position - 1] ?? null };
    } catch (error) {
      if (!(error instanceof NoReplyError)) throw error;
      env.log.warn("the outcome of a commit is unknown", { reason: error.message });
      return { type: "undetermined" };
    }
  };
}
