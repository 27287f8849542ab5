// A manual or scheduled execution: lists the source and copies everything that the policy selects.
// After a restart it lists the source again and continues with the tasks that had not ended.

import { forEachConcurrently } from "@sampan/env/async";
import type { RepositoryName } from "@sampan/oci/model";
import { withSnapshot } from "../../../base/index.ts";
import type { Item } from "../transfer/item.core.ts";
import { hasEnded } from "./execution.core.ts";
import { endExecution, listTasks, readLogPieces, saveTask } from "./executions.store.ts";
import { newTask, type PolicyContext, runTasks, TaskRun } from "./tasks.ts";

const listingsAtOnce = 8;
/** An execution that selects more references fails. */
const itemsMax = 1_000_000;

/** Rejects if the signal is aborted, and leaves the execution in progress. */
export async function runFull(
  context: PolicyContext,
  executionId: number,
  signal: AbortSignal,
): Promise<void> {
  const { env, lease } = context;
  const options = { signal, startedMs: env.clock.monotonic() };
  const planned = await plan(context, executionId, options);
  if (typeof planned === "string") {
    await abandon(context, executionId, { status: "Failed", text: planned });
    return;
  }
  await runTasks(context, planned, options);
  const ending = { nowMs: env.clock.now(), cause: null };
  await lease.write((transaction) => endExecution(transaction, executionId, ending));
}

/** Ends an execution that nothing is running, with all of its unfinished tasks. */
export async function abandon(
  context: PolicyContext,
  executionId: number,
  cause: { readonly status: "Failed" | "Stopped"; readonly text: string },
): Promise<void> {
  const { env, store, lease } = context;
  // The read must follow all earlier writes.
  await lease.write(() => {});
  const tasks = await withSnapshot(store, (reader) => listTasks(reader, executionId));
  const nowMs = env.clock.now();
  const change = { status: cause.status, statusText: cause.text, endMs: nowMs };
  await Promise.all([
    ...tasks
      .filter(({ status }) => !hasEnded(status))
      .map((task) => lease.write((transaction) => saveTask(transaction, { ...task, ...change }))),
    lease.write((transaction) => endExecution(transaction, executionId, { nowMs, cause })),
  ]);
}

/** Stores a task for each repository that has selected references. Returns the cause of a failure. */
async function plan(
  context: PolicyContext,
  executionId: number,
  options: { readonly signal: AbortSignal; readonly startedMs: number },
): Promise<TaskRun[] | string> {
  const { store, sides, retries } = context;
  const { signal } = options;
  const probed = { ...options, repository: "library/probe" as RepositoryName };
  // Listing this registry does not have to wait for the remote one.
  const isLocal = sides.policy.direction === "push";
  const listAll = () => sides.listRepositories(signal);
  const listed = await (isLocal ? listAll() : retries.run(listAll, probed));
  if (!listed.ok) return `cannot list the source's repositories: ${listed.error.message}`;
  const stored = await withSnapshot(store, (reader) => listTasks(reader, executionId));
  const earlier = new Map(stored.map((task) => [task.sourceRepository as RepositoryName, task]));
  const runs: TaskRun[] = [];
  let lastId = stored.at(-1)?.id ?? 0;
  let total = 0;
  const selected = new Set(listed.value);
  const repositories = [...new Set([...selected, ...earlier.keys()])];
  await forEachConcurrently(repositories, listingsAtOnce, async (repository) => {
    const before = earlier.get(repository);
    if (total > itemsMax || (before !== undefined && hasEnded(before.status))) return;
    const warnings = new Set<string>();
    const list = () => sides.listItems(repository, signal, (message) => warnings.add(message));
    const found = selected.has(repository)
      ? await (isLocal ? list() : retries.run(list, { ...options, repository }))
      : null;
    const items: Item[] = found?.ok ? found.value : [];
    if (items.length === 0 && found?.ok && before === undefined) return;
    total += items.length;
    const id = before?.id ?? ++lastId;
    const pieces =
      before && (await withSnapshot(store, (at) => readLogPieces(at, executionId, id)));
    const task = newTask(context, { executionId, id, repository }, items);
    const run = new TaskRun(context, task, items, pieces?.length);
    for (const warning of warnings) run.log("warn", warning);
    if (found?.ok === false) run.fail(`cannot list ${repository}: ${found.error.message}`);
    if (items.length === 0) run.end();
    run.save().catch(() => {});
    runs.push(run);
  });
  if (total > itemsMax)
    return `the policy selects more than ${itemsMax} references; narrow its filters`;
  return runs;
}
