// Replicates the queued changes of an event-based policy, and fills the queue in a full comparison.

import { forEachConcurrently } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { FailureClass } from "@sampan/oci/remote";
import { listProjects, type ProjectName, withSnapshot } from "../../../base/index.ts";
import { listTombstones, type TagName } from "../../../content/index.ts";
import { byPushTime, type Item, nameOf } from "../transfer/item.core.ts";
import { createSharingCheck, selectChange } from "../transfer/local-source.store.ts";
import { transfersAtOnce } from "../transfer/transfer.ts";
import {
  type Change,
  type ChangeFailure,
  type Comparison,
  comparisons,
  type NewChange,
  queueChanges,
  retryWaitMsMax,
  settleChange,
} from "../workers/changes.store.ts";
import { addExecution, endExecution } from "./executions.store.ts";
import type { ItemResult, PolicyContext } from "./tasks.ts";
import { newTask, runItem, runTasks, TaskRun } from "./tasks.ts";

export interface BatchHooks {
  readonly signal: AbortSignal;
  /** Called when the batch has an execution, which a user can then stop. */
  onStarted(executionId: number): void;
  /** Called when the outcome of a change has been stored. */
  onSettled(change: Change): void;
}

const pageSize = 200;

/** Replicates new changes as one execution. Rejects if the signal is aborted. */
export async function runBatch(
  context: PolicyContext,
  changes: readonly Change[],
  hooks: BatchHooks,
): Promise<void> {
  const work = await select(context, changes, hooks);
  if (work.size === 0) return;
  const { executionId, tasks } = await begin(context, [...work.keys()]);
  hooks.onStarted(executionId);
  await runTasks(context, tasks, {
    signal: hooks.signal,
    startedMs: null,
    async onResult(item, result) {
      const change = work.get(item);
      if (change !== undefined) await settle(context, { change, item, result }, hooks);
    },
  });
  await end(context, executionId);
}

/** Retries failed changes. Only those that now succeed appear as an execution. */
export async function retryBatch(
  context: PolicyContext,
  changes: readonly Change[],
  hooks: BatchHooks,
): Promise<void> {
  const work = await select(context, changes, hooks);
  const recovered = new Map<Item, ItemResult>();
  const ordered = [...work].sort(([a], [b]) => byPushTime(a, b));
  const release = context.transfers.announce(ordered.map(([item]) => item));
  await forEachConcurrently(ordered, transfersAtOnce / 4, async ([item, change]) => {
    const result = await runItem(context, item, { signal: hooks.signal, startedMs: null });
    if (result.ok) recovered.set(item, result);
    await settle(context, { change, item, result }, hooks);
  }).finally(release);
  if (recovered.size === 0) return;
  const { executionId, tasks } = await begin(context, [...recovered.keys()]);
  hooks.onStarted(executionId);
  for (const task of tasks) {
    task.begin();
    for (const item of task.items) {
      const result = recovered.get(item);
      if (result !== undefined) task.record(item, result);
    }
  }
  await Promise.all(tasks.map((task) => task.save()));
  await end(context, executionId);
}

/** Returns the work that the changes require, and removes those that require none from the queue. */
async function select(
  { store, sides, lease }: PolicyContext,
  changes: readonly Change[],
  hooks: BatchHooks,
): Promise<Map<Item, Change>> {
  const work = new Map<Item, Change>();
  const needless: Change[] = [];
  await withSnapshot(store, async (reader) => {
    const withSharing = createSharingCheck(reader, sides);
    for (const change of changes) {
      const item = await selectChange(reader, sides, change);
      if (item === null) needless.push(change);
      else work.set(item.operation === "deletion" ? await withSharing(item) : item, change);
    }
  });
  if (needless.length === 0) return work;
  await lease.write(async (transaction) => {
    for (const change of needless) {
      await settleChange(transaction, sides.policy.id, { change, failure: null });
    }
  });
  for (const change of needless) hooks.onSettled(change);
  return work;
}

async function begin(
  context: PolicyContext,
  items: readonly Item[],
): Promise<{ readonly executionId: number; readonly tasks: TaskRun[] }> {
  const { env, sides, lease } = context;
  const fields = { policyId: sides.policy.id, operator: "", startMs: env.clock.now() };
  const { id: executionId } = await lease.write((transaction) =>
    addExecution(transaction, { ...fields, trigger: "event_based" }),
  );
  const groups = new Map<string, { readonly repository: RepositoryName; readonly items: Item[] }>();
  for (const item of items) {
    const key = `${item.operation} ${item.repository}`;
    groups
      .getOrInsertComputed(key, () => ({ repository: item.repository, items: [] }))
      .items.push(item);
  }
  const tasks = [...groups.values()].map(({ repository, items }, index) => {
    const task = newTask(context, { executionId, id: index + 1, repository }, items);
    const run = new TaskRun(context, task, items);
    run.save().catch(() => {});
    return run;
  });
  return { executionId, tasks };
}

async function end({ env, lease }: PolicyContext, executionId: number): Promise<void> {
  const ending = { nowMs: env.clock.now(), cause: null };
  await lease.write((transaction) => endExecution(transaction, executionId, ending));
}

/** This is the only place where a selected change leaves the queue, and it follows the transfer. */
async function settle(
  { env, sides, lease }: PolicyContext,
  done: { readonly change: Change; readonly item: Item; readonly result: ItemResult },
  hooks: BatchHooks,
): Promise<void> {
  const { change, item, result } = done;
  const nowMs = env.clock.now();
  const failure = result.ok
    ? null
    : { ...failureOf(change, result.error, nowMs), ...(sides.hold && { wasHeld: true as const }) };
  if (failure?.attempts === 1) {
    const fields = { policy: sides.policy.name, artifact: nameOf(change), error: failure.message };
    env.log.warn("cannot replicate an artifact", fields);
  }
  await lease.write(async (transaction) => {
    await settleChange(transaction, sides.policy.id, { change, failure });
    // If the tag moved on before the copy, its earlier image may still be wanted by digest.
    if (
      result.ok &&
      item.operation === "copy" &&
      item.digest &&
      item.digest !== result.value.digest
    ) {
      const earlier = { repository: item.repository, reference: item.digest, changedMs: nowMs };
      if (item.digest !== item.reference)
        await queueChanges(transaction, sides.policy.id, [earlier]);
    }
  });
  hooks.onSettled(change);
}

/** A cause that can pass is retried within 30 s for the first minutes, and then every 5 minutes. */
function failureOf(change: Change, cause: FailureClass, nowMs: number): ChangeFailure {
  const attempts = (change.failure?.attempts ?? 0) + 1;
  const waitMs = cause.retryable
    ? backoffMs({ firstMs: 1_000, maxMs: attempts <= 20 ? 30_000 : 300_000 }, attempts)
    : backoffMs({ firstMs: 15_000, maxMs: retryWaitMsMax }, attempts);
  return { message: cause.message.slice(0, 1_000), attempts, retryAtMs: nowMs + waitMs };
}

/** Queues every selected reference. The request is deleted last, so a crash repeats the comparison. */
export async function runComparison(
  context: PolicyContext,
  comparison: Comparison,
  signal: AbortSignal,
): Promise<void> {
  const { sides, lease } = context;
  const { id } = sides.policy;
  const { sinceMs: changedMs, onlyAdds } = comparison;
  let page: NewChange[] = [];
  const flush = async () => {
    const changes = page;
    page = [];
    await lease.write((transaction) => queueChanges(transaction, id, changes));
  };
  const queue = async (repository: RepositoryName, reference: string, pushedMs = 0) => {
    signal.throwIfAborted();
    page.push({ repository, reference, pushedMs, changedMs, onlyAdds });
    if (page.length >= pageSize) await flush();
  };
  const repositories = await sides.listRepositories(signal);
  if (!repositories.ok) throw new Error(repositories.error.message);
  for (const repository of repositories.value) {
    const items = await sides.listItems(repository, signal);
    if (!items.ok) throw new Error(items.error.message);
    for (const { reference, pushedMs } of items.value)
      await queue(repository, reference, pushedMs ?? 0);
  }
  if (comparison.withDeletions) {
    for await (const { repository, tag } of deletedTags(context)) await queue(repository, tag);
  }
  await flush();
  await lease.write(async (transaction) => {
    const found = await comparisons.get(transaction, { policy: id });
    if (found?.stamp === comparison.stamp) comparisons.delete(transaction, { policy: id });
  });
}

/** Yields the tags that were deleted in selected repositories since the policy was created. */
async function* deletedTags({ store, sides }: PolicyContext): AsyncGenerator<TagName> {
  for (const project of await withSnapshot(store, projectNames)) {
    for (let after: TagName | null = null; ;) {
      const from: { after: TagName | null; limit: number } = { after, limit: pageSize };
      const page = await withSnapshot(store, (reader) => listTombstones(reader, project, from));
      yield* page.filter(
        ({ repository, deletedMs }) =>
          deletedMs >= sides.policy.createdMs && sides.filters.repository(repository),
      );
      after = page[pageSize - 1] ?? null;
      if (after === null) break;
    }
  }
}

async function projectNames(reader: Reader): Promise<ProjectName[]> {
  const names: ProjectName[] = [];
  for (let more = true; more;) {
    const page = await listProjects(reader, { after: names.at(-1) ?? null, limit: pageSize });
    names.push(...page.projects.map(({ name }) => name));
    more = page.more;
  }
  return names;
}
