// Runs the steps of a restore plan. A step that fails does not stop the other restores, but it
// stops all removals. These come last in a plan, and a run that starts again plans again, so a
// crash cannot skip a restore.

import { ok } from "@sampan/env";
import { type Reader, type Snapshot, snapshotAgeMsMax, type Transaction } from "@sampan/kv/txn";
import {
  FinalJobError,
  findProject,
  findProjectById,
  type JobContext,
  jobExecutions,
  readConfiguration,
  runTransaction,
  withSnapshot,
} from "../../../base/index.ts";
import {
  deleteArtifact,
  deleteTagUnless,
  manifestLinks,
  quotaRecords,
  readTrashPeriod,
  tagRecords,
  unlimitedBytes,
} from "../../../content/index.ts";
import { restoreSettings } from "../projects/revival.ts";
import { restoreArtifacts } from "../restore/artifact.ts";
import { describeFailure } from "../restore/failure.ts";
import type { Restorer } from "../restore/restoration.store.ts";
import { apiStep, openPlan, Summary } from "./plan.ts";
import { noCounts, type RestoreParameters, type RestoreProgress } from "./queue.ts";
import { fitsQuota, overdraftWarning, quotaWarning } from "./quota.core.ts";
import {
  isPresent,
  isRemoval,
  mayDeleteFor,
  readTag,
  restorationOf,
  type Step,
} from "./steps.store.ts";

type Run = JobContext & Restorer & RestoreParameters & { readonly signal: AbortSignal };

const incomplete = { code: "incomplete" } as const;
const batchSteps = 32;
/** The problems that the execution's attributes hold. The log has more. */
const problemsMax = 12;
/** The pause after each batch, so that requests are not starved. */
const pauseMs = 1;

export async function runRestore(given: Omit<Run, "cause" | "mayDelete">): Promise<void> {
  const { env, store, selection, execution, actor, log } = given;
  const cause = { type: "restore", executionId: execution } as const;
  const run: Run = { ...given, cause, mayDelete: mayDeleteFor(selection) };
  const by = { actor, nowMs: env.clock.now() };
  const refused =
    selection.projectId === null ? [] : await restoreSettings(store, selection.projectId, by);
  for (const warning of refused) log.warn(warning);
  const stored = await withSnapshot(store, (reader) => jobExecutions.get(reader, execution));
  let { counts = noCounts } = (stored?.attributes ?? {}) as Partial<RestoreProgress>;
  for (let isDone = false; !isDone;) {
    const summary = new Summary(counts);
    for (const warning of refused) summary.warn(warning);
    isDone = await withSnapshot(store, (reader) => runPass(run, reader, summary));
    counts = summary.counts;
  }
  if (counts.failed === 0) return;
  throw new FinalJobError(`${counts.failed} of the restore's steps failed or were left out`);
}

/** Returns false if the rest has to be planned on a newer snapshot. */
async function runPass(run: Run, reader: Snapshot, summary: Summary): Promise<boolean> {
  const { clock } = run.env;
  const startMs = clock.monotonic();
  let batch: Step[] = [];
  const { quota, steps } = await openPlan(reader, run.selection);
  const warning = quota === null || fitsQuota(quota) ? null : quotaWarning(quota);
  if (warning !== null) summary.warn(warning);
  for await (const step of steps) {
    run.signal.throwIfAborted();
    if (batch.length === batchSteps || batch.some((other) => !mayShare(step, other))) {
      await runBatch(run, batch, summary);
      batch = [];
      if (summary.others.length > 0 && clock.monotonic() - startMs > snapshotAgeMsMax / 2)
        return false;
      await clock.sleep(pauseMs, run.signal);
    }
    batch.push(step);
  }
  await runBatch(run, batch, summary);
  return true;
}

/** A transaction records only one change of each tag. */
function mayShare(a: Step, b: Step): boolean {
  if (a.repository !== b.repository) return a.project.id === b.project.id;
  return !a.tags.some((tag) => b.tags.includes(tag));
}

async function runBatch(run: Run, batch: readonly Step[], summary: Summary): Promise<void> {
  const pushes = batch.filter((step) => restorationOf(step) !== null);
  const outcomes = await restoreArtifacts(
    run,
    pushes.flatMap((step) => restorationOf(step) ?? []),
  );
  const done: Step[] = [];
  for (const step of batch) {
    const outcome = outcomes[pushes.indexOf(step)];
    let ended: Step | null = step;
    if (outcome?.ok)
      ended = { ...step, ...outcome.value, action: outcome.value.isRevived ? "restore" : "tag" };
    else if (outcome !== undefined) ended = { ...step, problem: outcome.error };
    else if (isRemoval(step) && step.problem === undefined) {
      // The job ends after this batch, and records what it has done.
      if (run.signal.aborted) break;
      ended = summary.isIncomplete ? { ...step, problem: incomplete } : await remove(run, step);
    }
    if (ended === null) continue;
    summary.add(ended);
    done.push(ended);
  }
  for (const step of done) {
    const { action, repository, digest, tags, conflicts, problem } = apiStep(step);
    const what = `${action} ${repository}@${digest} ${tags.join(",")}`.trimEnd();
    if (problem === undefined) run.log.info(what);
    else run.log.error(`cannot ${what}: ${problem}`);
    for (const each of conflicts)
      run.log.warn(`left the tag ${repository}:${each.tag} at ${each.digest}`);
  }
  await saveProgress(run, summary);
  run.signal.throwIfAborted();
  for (const { problem } of done) {
    if (problem === undefined) continue;
    const message = `cannot finish the restore: ${describeFailure(problem).message}`;
    if (problem.code === "contended" || problem.code === "undetermined") throw new Error(message);
    if (problem.code === "read-only" || problem.code === "project-unknown")
      throw new FinalJobError(message);
  }
}

/** Returns null if the tag or artifact has changed since the plan, and so stays. */
async function remove(run: Run, step: Step): Promise<Step | null> {
  const { env, store, actor, cause } = run;
  const { repository, digest, isKept: isChildKept = async () => false } = step;
  let problem: Step["problem"];
  const isKept = async (transaction: Transaction) => {
    problem = await whyNotToRemove(transaction, step);
    return problem !== undefined || (await isChildKept(transaction, step));
  };
  const deletion = { repository, digest, actor, cause, nowMs: env.clock.now() };
  const [tag] = step.tags;
  const removed =
    tag === undefined
      ? await deleteArtifact(store, { ...deletion, onlyUntagged: true, isKept, isChildKept })
      : await deleteTagUnless(store, { ...deletion, tag }, isKept);
  if (removed.ok || problem !== undefined) return { ...step, problem };
  const { error } = removed;
  const isFailure =
    error.code === "contended" || error.code === "undetermined" || error.code === "tag-immutable";
  return isFailure ? { ...step, problem: error } : null;
}

async function whyNotToRemove(transaction: Transaction, step: Step): Promise<Step["problem"]> {
  if ((await readConfiguration(transaction)).read_only) return { code: "read-only" };
  const project = await findProject(transaction, step.project.name);
  if (project?.id !== step.project.id) return { code: "project-unknown" };
  if ((await readTrashPeriod(transaction, project)).periodMs === 0) return { code: "bin-off" };
  const { repository, survivor } = step;
  if (survivor === undefined) return undefined;
  // The lock conflicts with a deletion of what was to stay.
  const { digest, tag } = survivor;
  await transaction.lock([
    tag ? tagRecords.key({ repository, tag }) : manifestLinks.key({ repository, digest }),
  ]);
  const isThere = tag
    ? (await readTag(transaction, repository, tag))?.digest === digest
    : await isPresent(transaction, { repository, digest });
  return isThere ? undefined : incomplete;
}

/** Only a restore to a time can take a project beyond its limit. */
async function isOverQuota(reader: Reader, { selection }: Run): Promise<boolean> {
  if (selection.atMs === undefined) return false;
  const project = await findProjectById(reader, selection.projectId ?? 0);
  const quota = project && (await quotaRecords.get(reader, project.name));
  return quota !== null && quota.hardBytes !== unlimitedBytes && quota.usedBytes > quota.hardBytes;
}

/** If the commit fails, the next batch or the end of the run stores the progress. */
async function saveProgress(run: Run, summary: Summary): Promise<void> {
  await runTransaction<null, never>(run.store, async (transaction) => {
    const execution = await jobExecutions.get(transaction, run.execution);
    if (execution === null) return ok(null);
    const earlier = (execution.attributes as RestoreProgress).warnings.filter(
      (warning) => warning !== overdraftWarning,
    );
    const isOverdrawn = await isOverQuota(transaction, run);
    const progress: RestoreProgress = {
      counts: { ...summary.counts },
      problems: summary.problems.slice(0, problemsMax),
      warnings: [
        ...(isOverdrawn ? [overdraftWarning] : []),
        ...new Set([...earlier, ...(await summary.warnings(transaction, run.selection))]),
      ],
    };
    run.report(progress);
    jobExecutions.put(transaction, execution.id, {
      ...execution,
      attributes: { ...execution.attributes, ...progress },
    });
    return ok(null);
  });
}
