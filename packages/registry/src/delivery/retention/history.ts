// Writes the tasks and logs of an execution, and deletes those of old executions.

import { IoError, ok } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import {
  type Actor,
  createOutbox,
  deletePage,
  listExecutions,
  runTransaction,
  sweepExecutions,
  withSnapshot,
} from "../../base/index.ts";
import { rulesFor } from "./evaluation.core.ts";
import { apiRule, type Policy } from "./policy.core.ts";
import {
  type ExecutionOf,
  historyRanges,
  retentionLogs,
  retentionTasks,
  type Task,
  vendorOf,
} from "./records.store.ts";

const pieceLines = 50;
/** Buffered records are written once there are this many tasks or bytes of logs. */
const bufferedTasksMax = 100;
const bufferedBytesMax = 512 * 1024;

async function commit<Value>(
  store: Store,
  body: (transaction: Transaction) => Promise<Value>,
): Promise<Value> {
  const done = await runTransaction<Value, never>(store, async (at) => ok(await body(at)));
  if (done.ok) return done.value;
  throw new IoError("io", `cannot write the retention history: the commit was ${done.error.code}`);
}

/** Buffers the results of repositories in which nothing was deleted, so that they share commits. */
export class History {
  readonly #store: Store;
  readonly #policy: Policy;
  readonly #of: ExecutionOf;
  #tasks: Task[] = [];
  #pieces: { readonly task: number; readonly piece: number; readonly text: string }[] = [];
  #bytes = 0;

  constructor(store: Store, policy: Policy, execution: number) {
    this.#store = store;
    this.#policy = policy;
    this.#of = { policy: policy.id, execution };
  }

  async addLog(task: number, lines: readonly string[]): Promise<void> {
    for (let piece = 0; piece * pieceLines < lines.length; piece += 1) {
      const some = lines.slice(piece * pieceLines, (piece + 1) * pieceLines);
      const text = `${some.join("\n")}\n`;
      this.#pieces.push({ task, piece, text });
      this.#bytes += Buffer.byteLength(text);
      if (this.#bytes >= bufferedBytesMax) await this.flush();
    }
  }

  async add(task: Task): Promise<void> {
    this.#tasks.push(task);
    if (this.#tasks.length >= bufferedTasksMax) await this.flush();
  }

  /** Writes the last state of a task that deleted something, together with its event. */
  async finish(task: Task, { actor, nowMs }: Actor): Promise<void> {
    const { id, repository, status, total, retained, deleted } = task;
    if (status === "Running") return;
    await this.flush();
    await commit(this.#store, async (transaction) => {
      const taskId = { ...this.#of, task: id };
      const stored = await retentionTasks.get(transaction, taskId);
      // An earlier attempt has committed.
      if (stored !== null && stored.status !== "Running") return;
      retentionTasks.put(transaction, taskId, { ...task, deleted: [] });
      createOutbox(transaction, { actor, occurredMs: nowMs }).add({
        type: "retention.finished",
        repository,
        policyId: this.#of.policy,
        executionId: this.#of.execution,
        status,
        total,
        retained,
        deleted,
        rules: rulesFor(this.#policy.rules, repository).map(apiRule),
      });
    });
  }

  async flush(): Promise<void> {
    if (this.#tasks.length === 0 && this.#pieces.length === 0) return;
    await commit(this.#store, async (transaction) => {
      for (const task of this.#tasks)
        retentionTasks.put(transaction, { ...this.#of, task: task.id }, task);
      for (const { text, ...id } of this.#pieces)
        retentionLogs.put(transaction, { ...this.#of, ...id }, text);
    });
    this.#tasks = [];
    this.#pieces = [];
    this.#bytes = 0;
  }
}

/** Deletes the tasks and logs of the policy's executions from `first` to `last`. */
export async function deleteHistory(store: Store, policy: number, first: number, last: number) {
  for (const range of historyRanges(policy, first, last)) {
    for (let more = true; more;) more = await commit(store, (at) => deletePage(at, range));
  }
}

const executionIdMax = 2 ** 32 - 1;

/** Deletes all that remains of a deleted policy. */
export async function sweepPolicy(store: Store, policy: number): Promise<void> {
  await sweepExecutions(store, vendorOf(policy), 0);
  const [left] = await withSnapshot(store, (reader) => listExecutions(reader, vendorOf(policy)));
  if (left !== undefined) throw new Error(`retention execution ${left.id} has not ended yet`);
  await deleteHistory(store, policy, 0, executionIdMax);
}
