// Runs the tasks of one execution, and stores their states and logs.

import type { Counter, Env, Result } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import type { RepositoryName } from "@sampan/oci/model";
import type { FailureClass } from "@sampan/oci/remote";
import { JobLog } from "../../../base/index.ts";
import { destinationOf } from "../policies/filters.core.ts";
import { byPushTime, type Item, isDigest, nameOf } from "../transfer/item.core.ts";
import { heldFailure } from "../transfer/only-adding.ts";
import type { Retries } from "../transfer/retries.ts";
import type { ReplicationDeps, Sides } from "../transfer/sides.ts";
import { type Transferred, type Transfers, transfersAtOnce } from "../transfer/transfer.ts";
import type { PolicyLease } from "../workers/lease.ts";
import { type ReplicationTask, referencesShownMax } from "./execution.core.ts";
import { replicationLogs, saveTask } from "./executions.store.ts";

/** What the executions of one policy share while this process holds its lease. */
export interface PolicyContext extends ReplicationDeps {
  readonly env: Env;
  readonly sides: Sides;
  readonly lease: PolicyLease;
  readonly retries: Retries;
  readonly transfers: Transfers;
  readonly counters: Readonly<Record<"references" | "bytes" | "savedBytes", Counter>>;
}

export type ItemResult = Result<Transferred, FailureClass>;

export interface RunOptions {
  readonly signal: AbortSignal;
  /** Monotonic start of a manual or scheduled execution; null for an event-based one. */
  readonly startedMs: number | null;
  onResult?(item: Item, result: ItemResult): Promise<void>;
}

/** Lines of each level in the log of one run of a task. */
const logLinesMax = 2_000;
const statusCharsMax = 1_000;

/** Replicates one item with retries. Rejects only if the signal is aborted. */
export async function runItem(
  { sides, retries, transfers, counters }: PolicyContext,
  item: Item,
  options: RunOptions & { readonly executionId?: number; onRetry?(message: string): void },
): Promise<ItemResult> {
  const { policy } = sides;
  const { signal, startedMs } = options;
  const destination = destinationOf(policy, item.repository);
  let result: ItemResult;
  if (item.operation === "deletion" && sides.hold !== null) {
    const { message } = heldFailure("the deletion", sides.hold);
    result = { ok: false, error: { retryable: false, message, retryAfterMs: null } };
  } else if (destination.ok) {
    const request = {
      destination: destination.value,
      overridesNewer: startedMs !== null,
      executionId: options.executionId,
      signal,
    };
    const repository = policy.direction === "push" ? destination.value : item.repository;
    result = await retries.run(() => transfers.run(item, request), { ...options, repository });
  } else {
    const error = { retryable: false, message: destination.error, retryAfterMs: null };
    result = { ok: false, error };
  }
  transfers.finish(item);
  const outcome = result.ok ? "success" : "failure";
  counters.references.add(1, { policy: policy.name, outcome });
  if (result.ok) counters.bytes.add(result.value.bytes, { policy: policy.name });
  if (result.ok && result.value.savedBytes)
    counters.savedBytes.add(result.value.savedBytes, { policy: policy.name });
  return result;
}

export function newTask(
  { sides }: PolicyContext,
  of: { readonly executionId: number; readonly id: number; readonly repository: RepositoryName },
  items: readonly Item[],
): ReplicationTask {
  const destination = destinationOf(sides.policy, of.repository);
  const isImage = items.every((item) => item.operation === "deletion" || item.isImage !== false);
  return {
    id: of.id,
    executionId: of.executionId,
    operation: items[0]?.operation ?? "copy",
    resourceType: isImage ? "image" : "artifact",
    sourceRepository: of.repository,
    destinationRepository: destination.ok ? destination.value : "",
    items: items.length,
    references: items.slice(0, referencesShownMax).map(({ reference }) => reference),
    status: "Pending",
    statusText: "",
    startMs: null,
    endMs: null,
  };
}

export class TaskRun {
  readonly items: readonly Item[];
  readonly #context: PolicyContext;
  readonly #log: JobLog;
  readonly #lines = { info: 0, warn: 0, error: 0 };
  #task: ReplicationTask;
  #left: number;
  #failures = 0;
  #firstFailure = "";
  #saving: Promise<void> | null = null;

  /** The log continues at `firstPiece`. */
  constructor(
    context: PolicyContext,
    task: ReplicationTask,
    items: readonly Item[],
    firstPiece = 0,
  ) {
    this.#context = context;
    this.#task = task;
    this.items = items;
    this.#left = items.length;
    this.#log = new JobLog(context.env.clock, firstPiece);
  }

  get executionId(): number {
    return this.#task.executionId;
  }

  begin(): void {
    if (this.#task.status === "InProgress") return;
    const { sourceRepository, destinationRepository, operation, items } = this.#task;
    this.#task = { ...this.#task, status: "InProgress", startMs: this.#context.env.clock.now() };
    const what = `${operation} of ${items} item(s)`;
    this.log("info", `${what} from ${sourceRepository} to ${destinationRepository} started`);
  }

  log(level: "info" | "warn" | "error", line: string): void {
    this.#lines[level] += 1;
    if (this.#lines[level] > logLinesMax) return;
    this.#log[level](line);
    if (this.#lines[level] === logLinesMax) this.#log[level]("further such lines are omitted");
    // A write fails only when the lease has ended, which aborts the execution anyway.
    this.save().catch(() => {});
  }

  record(item: Item, result: ItemResult): void {
    this.#left -= 1;
    if (result.ok && result.value.savedBytes) {
      const savedBytes = (this.#task.savedBytes ?? 0) + result.value.savedBytes;
      this.#task = { ...this.#task, savedBytes };
    }
    if (result.ok) this.log("info", `${nameOf(item)}: ${result.value.summary}`);
    else this.fail(`${nameOf(item)}: ${result.error.message}`);
    if (this.#left === 0) this.end();
  }

  fail(message: string): void {
    this.#failures += 1;
    this.#firstFailure ||= message.slice(0, statusCharsMax);
    this.log("error", message);
  }

  /** Call `save` afterwards. */
  end(): void {
    const more = this.#failures > 1 ? ` (and ${this.#failures - 1} more)` : "";
    const status = this.#failures > 0 ? "Failed" : "Succeed";
    const endMs = this.#context.env.clock.now();
    this.#task = { ...this.#task, status, statusText: this.#firstFailure + more, endMs };
  }

  /** Stores the current state. Calls share a write until it has begun. */
  save(): Promise<void> {
    if (this.#saving !== null) return this.#saving;
    let pieces: ReturnType<JobLog["unsaved"]> = [];
    const written = this.#context.lease.write(async (transaction) => {
      if (this.#saving === saving) this.#saving = null;
      const task = this.#task;
      pieces = this.#log.unsaved();
      for (const { number, text } of pieces) {
        replicationLogs.put(
          transaction,
          { execution: task.executionId, task: task.id, piece: number },
          text,
        );
      }
      await saveTask(transaction, task);
    });
    const saving: Promise<void> = written.then(() => this.#log.saved(pieces));
    this.#saving = saving;
    return saving;
  }
}

/** Runs the items of the tasks oldest first, several at once. If the signal is aborted, it rejects. */
export async function runTasks(
  context: PolicyContext,
  tasks: readonly TaskRun[],
  options: RunOptions,
): Promise<void> {
  const work = tasks.flatMap((task) => task.items.map((item) => ({ task, item })));
  work.sort((a, b) => byPushTime(a.item, b.item));
  const release = context.transfers.announce(work.map(({ item }) => item));
  // A manifest is deleted only after its tags have been deleted or moved.
  const isLast = ({ item }: { item: Item }) =>
    item.operation === "deletion" && isDigest(item.reference);
  const settling: Promise<void>[] = [];
  try {
    for (const phase of [work.filter((each) => !isLast(each)), work.filter(isLast)]) {
      await forEachConcurrently(phase, transfersAtOnce, async ({ task, item }) => {
        options.signal.throwIfAborted();
        task.begin();
        const onRetry = (message: string) =>
          task.log("warn", `${nameOf(item)}: ${message}; retrying`);
        const { executionId } = task;
        const result = await runItem(context, item, { ...options, executionId, onRetry });
        task.record(item, result);
        settling.push(
          Promise.all([options.onResult?.(item, result), task.save()]).then(noop, noop),
        );
      });
    }
  } finally {
    release();
    await Promise.all(settling);
  }
}

function noop(): void {}
