// The RETENTION job: one execution of a policy, with a task for each repository that a rule selects.
//
// Evaluating a repository again is harmless, since a run never deletes what the rules retain. So after a
// crash a real run continues with the repository that it was in, and a dry run starts over.

import { AssertionError, errorMessage } from "@sampan/env";
import type { RepositoryName } from "@sampan/oci/model";
import {
  FinalJobError,
  type JobContext,
  listExecutions,
  type Rule,
  readMinimums,
  withSnapshot,
} from "../../base/index.ts";
import { awaitInventory, listRepositoryNames } from "../../content/index.ts";
import { isEmptied, rulesFor } from "./evaluation.core.ts";
import { deleteHistory, History } from "./history.ts";
import { PackedManifests } from "./packed-manifests.core.ts";
import { createPause } from "./pause.ts";
import type { Policy } from "./policy.core.ts";
import {
  type Counts,
  findPolicy,
  noCounts,
  type RunParameters,
  scanTasks,
  type Task,
  vendorOf,
} from "./records.store.ts";
import { type RetentionDeps, whyToEnd } from "./removal.ts";
import { applyRules, type Progress, type Run } from "./repository.ts";
import { whyNotToRun } from "./rule-problems.store.ts";
import { newRowBudget, type RowBudget, TaskLog } from "./task-log.core.ts";

const repositoriesPage = 100;
const defaultPartSizeMax = 150_000;
/** A dry run then forgets earlier repositories, and no longer counts the blobs shared with them. */
const goneMax = 250_000;
const emptiedNamesMax = 100;
const eventDeletionsMax = 100;
const eventTagsMax = 10;
/** A task's counts are saved after its first deletion, and then after this many more. */
const deletionsPerSave = 100;

interface Execution extends Run {
  readonly history: History;
  readonly budget: RowBudget;
  /** Adds a line to the execution's log, unless the last warning was the same. */
  warn(message: string): void;
  /** Adds a task that has ended to the execution's counts. */
  count(task: Task): void;
}

export async function runExecution(
  { env, log, report, execution: id }: JobContext,
  given: RetentionDeps & RunParameters & { readonly partSizeMax?: number },
  signal: AbortSignal,
): Promise<void> {
  const { store } = given;
  await awaitInventory({ env, log }, store, signal);
  const policy = await prepare(given, id);
  let counts = noCounts;
  let tasks = 0;
  let failures = 0;
  let lastWarning = "";
  const emptied: string[] = [];
  const run: Execution = {
    partSizeMax: defaultPartSizeMax,
    ...given,
    env,
    signal,
    pause: createPause(env.clock, signal),
    cause: { type: "retention", executionId: id },
    unit: policy.unit,
    minimums: (await withSnapshot(store, readMinimums)).retention,
    gone: new PackedManifests(),
    nameOf: (rule) =>
      policy.rules.includes(rule) ? `rule ${policy.rules.indexOf(rule) + 1}` : "a system minimum",
    history: new History(store, policy, id),
    budget: newRowBudget(),
    warn(message) {
      if (message !== lastWarning) log.warn(message);
      lastWarning = message;
    },
    count(task) {
      counts = sum(counts, task);
      tasks = task.id;
      if (task.status === "Error") failures += 1;
      if (task.emptied && emptied.length < emptiedNamesMax) {
        emptied.push(task.repository.slice(policy.project.length + 1));
      }
      report({ counts, emptied });
    },
  };
  let after = await resume(run, id);
  try {
    for (let more = true; more;) {
      const cursor = { project: policy.project, after, limit: repositoriesPage };
      const page = await withSnapshot(store, async (reader) => {
        const reason = await whyToEnd(reader, run);
        if (reason !== null) throw new FinalJobError(reason);
        return listRepositoryNames(reader, cursor);
      });
      for (const repository of page.names) {
        const rules = rulesFor(policy.rules, repository);
        if (rules.length > 0) await runTask(run, { id: tasks + 1, repository, rules });
        if (run.gone.size > goneMax) run.gone.clear();
        after = repository;
        await run.pause();
      }
      more = page.more;
    }
  } finally {
    await run.history.flush();
  }
  log.info(`${tasks} repositories: ${summaryOf(counts, run)}`);
  if (failures > 0) throw new FinalJobError(`${failures} of ${tasks} tasks failed; see their logs`);
}

/** Checks that the execution may run, and deletes the tasks of executions that the queue has swept. */
async function prepare(given: RetentionDeps & RunParameters, id: number): Promise<Policy> {
  const { store } = given;
  const { policy, reason, executions } = await withSnapshot(store, async (reader) => ({
    policy: await findPolicy(reader, given.policy),
    reason: await whyToEnd(reader, given),
    executions: await listExecutions(reader, vendorOf(given.policy), { isStrict: true }),
  }));
  if (policy === null || reason !== null) throw new FinalJobError(reason ?? "");
  const problem = await withSnapshot(store, (reader) => whyNotToRun(reader, policy));
  if (problem !== null) throw new FinalJobError(problem);
  const earlier = executions.find(
    (each) => each.id < id && each.status === "Running" && each.attributes["isDryRun"] !== true,
  );
  if (earlier !== undefined) throw new FinalJobError(`execution ${earlier.id} is still running`);
  await deleteHistory(store, policy.id, 0, (executions.at(-1)?.id ?? id) - 1);
  if (given.isDryRun) await deleteHistory(store, policy.id, id, id);
  return policy;
}

/** Counts the tasks of earlier attempts. Returns the last repository that they completed. */
async function resume(run: Execution, execution: number): Promise<string | null> {
  const { env, store, history, actor } = run;
  let after: string | null = null;
  await withSnapshot(store, async (reader) => {
    for await (const task of scanTasks(reader, { policy: run.policy, execution })) {
      if (task.status === "Success" || task.status === "Error") {
        after = task.repository;
        run.count(task);
        continue;
      }
      // The next task evaluates what this one has left, so only its deletions count.
      run.count({ ...task, total: task.total - task.retained, retained: 0 });
      if (task.status === "Stopped") continue;
      const nowMs = env.clock.now();
      await history.addLog(task.id, ["The task was interrupted. The next task continues it."]);
      await history.finish({ ...task, status: "Stopped", endMs: nowMs }, { actor, nowMs });
    }
  });
  return after;
}

async function runTask(
  run: Execution,
  of: { readonly id: number; readonly repository: RepositoryName; readonly rules: readonly Rule[] },
): Promise<void> {
  const { env, history, isDryRun, actor } = run;
  const { id, repository } = of;
  const log = new TaskLog(run.budget);
  const counts = { ...noCounts };
  const deleted: Task["deleted"][number][] = [];
  const started = { id, repository, startMs: env.clock.now(), deleted };
  let deletions = 0;
  let errors = 0;
  let tags = 0;
  const notes: string[] = [];
  const progress: Progress = {
    warn(message) {
      run.warn(message);
      if (!notes.includes(message)) notes.push(message);
    },
    evaluated(items) {
      counts.total += items.length;
      counts.retained += items.length;
      for (const item of items) tags += item.tags.length;
    },
    freed(bytes, isInTrash) {
      if (isInTrash) counts.trashBytes = (counts.trashBytes ?? 0) + bytes;
      else counts.freedBytes += bytes;
    },
    async decided(items, verdict, isWhole) {
      for (const item of items) log.add(item, verdict);
      if (verdict === "RESTORED") counts.spared = (counts.spared ?? 0) + items.length;
      if (verdict === "RUNNING") counts.running = (counts.running ?? 0) + items.length;
      if (verdict === "ERR") errors += 1;
      if (verdict !== "DEL" || items[0] === undefined) return;
      const lost = items.flatMap((item) => item.tags);
      counts.retained -= items.length;
      counts.deletedTags += lost.length;
      if (isWhole) counts.deletedArtifacts += 1;
      if (isDryRun) return;
      if (deleted.length < eventDeletionsMax) {
        deleted.push({ digest: items[0].candidate.digest, tags: lost.slice(0, eventTagsMax) });
      }
      if (deletions++ % deletionsPerSave !== 0) return;
      await history.add({ ...started, ...counts, status: "Running", endMs: null });
      await history.flush();
    },
  };

  let status: Task["status"] = "Success";
  let thrown: unknown = null;
  try {
    await applyRules(run, of, progress);
    if (errors > 0) throw new Error(`${errors} deletions conflicted with other changes; run again`);
    if (isEmptied({ ...counts, tags })) {
      counts.emptied = 1;
      progress.warn(
        `${isDryRun ? "A real run would empty" : "The run has emptied"} ${repository}.`,
      );
    }
  } catch (error) {
    if (error instanceof AssertionError) throw error;
    status = run.signal.aborted ? "Stopped" : "Error";
    notes.push(run.signal.aborted ? "The task was stopped." : `Error: ${errorMessage(error)}`);
    // Any other error fails only this repository.
    if (run.signal.aborted || error instanceof FinalJobError) thrown = error;
  }
  const nowMs = env.clock.now();
  const task: Task = { ...started, ...counts, status, endMs: nowMs };
  run.count(task);
  const head = `${repository}: ${summaryOf(counts, run)}`;
  await history.addLog(id, [head, ...notes, "", ...log.lines()]);
  await (deleted.length > 0 ? history.finish(task, { actor, nowMs }) : history.add(task));
  if (thrown !== null) throw thrown;
}

function summaryOf(counts: Counts, { isDryRun }: RunParameters): string {
  const { total, retained, deletedArtifacts, deletedTags, freedBytes, trashBytes } = counts;
  return (
    `retained ${retained} of ${total}; ${isDryRun ? "a real run would delete" : "deleted"} ` +
    `${deletedArtifacts} artifacts and ${deletedTags} tags, freeing ${freedBytes} bytes` +
    (trashBytes ? ` now and ${trashBytes} bytes when they leave the recycle bin` : "")
  );
}

function sum(a: Counts, b: Counts): Counts {
  return {
    total: a.total + b.total,
    retained: a.retained + b.retained,
    deletedArtifacts: a.deletedArtifacts + b.deletedArtifacts,
    deletedTags: a.deletedTags + b.deletedTags,
    freedBytes: a.freedBytes + b.freedBytes,
    spared: (a.spared ?? 0) + (b.spared ?? 0),
    running: (a.running ?? 0) + (b.running ?? 0),
    emptied: (a.emptied ?? 0) + (b.emptied ?? 0),
    trashBytes: (a.trashBytes ?? 0) + (b.trashBytes ?? 0),
  };
}
