// Runs the steps of a restore plan. A step that fails does not stop the others.

import { ok } from "@sampan/env";
import { type Reader, type Snapshot, snapshotAgeMsMax } from "@sampan/kv/txn";
import { deleteTagUnless } from "../../../content/manifests/manifest-removal.ts";
import { findListedManifest } from "../../../content/manifests/manifests.ts";
import { FinalJobError, type JobContext } from "../../../jobs/job-kind.ts";
import { findExecution, putExecution } from "../../../jobs/records.ts";
import { runTransaction } from "../../../meta/outcome.ts";
import { withSnapshot } from "../../../meta/snapshot.ts";
import { deleteArtifact } from "../../artifacts/deletion/artifact-removal.store.ts";
import { readConfiguration } from "../../configuration/configuration.store.ts";
import { findProject } from "../../projects/projects.store.ts";
import { readTrashPeriod } from "../period/period.store.ts";
import { restoreSettings } from "../projects/revival.ts";
import { restoreArtifacts } from "../restore/artifact.ts";
import { describeFailure } from "../restore/failure.ts";
import type { Restorer } from "../restore/restoration.store.ts";
import { apiStep, Summary, stepsOf } from "./plan.ts";
import { noCounts, type RestoreParameters, type RestoreProgress } from "./queue.ts";
import type { Step } from "./steps.store.ts";

type Run = JobContext & Restorer & RestoreParameters & { readonly signal: AbortSignal };

const batchSteps = 32;
/** The problems that the execution's attributes hold. The log has more. */
const problemsMax = 12;
/** The pause after each batch, so that requests are not starved. */
const pauseMs = 1;

export async function runRestore(given: Omit<Run, "cause">): Promise<void> {
  const { env, store, selection, execution, actor, log } = given;
  const run: Run = { ...given, cause: { type: "restore", executionId: execution } };
  const by = { actor, nowMs: env.clock.now() };
  const refused =
    selection.projectId === null ? [] : await restoreSettings(store, selection.projectId, by);
  for (const warning of refused) log.warn(warning);
  const stored = await withSnapshot(store, (reader) => findExecution(reader, execution));
  let { counts = noCounts } = (stored?.attributes ?? {}) as Partial<RestoreProgress>;
  for (let isDone = false; !isDone; ) {
    const summary = new Summary(counts);
    for (const warning of refused) summary.warn(warning);
    isDone = await withSnapshot(store, (reader) => runPass(run, reader, summary));
    counts = summary.counts;
  }
  if (counts.failed === 0) return;
  throw new FinalJobError(`${counts.failed} of the restore's steps failed; the others are done`);
}

/** Returns false if the rest has to be planned on a newer snapshot. */
async function runPass(run: Run, reader: Snapshot, summary: Summary): Promise<boolean> {
  const { clock } = run.env;
  const startMs = clock.monotonic();
  let batch: Step[] = [];
  for await (const step of stepsOf(reader, run.selection)) {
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
  const pushes = batch.filter(({ how, problem }) => how !== undefined && problem === undefined);
  const outcomes = await restoreArtifacts(
    run,
    pushes.map(({ project, repository, digest, how }) => ({ project, repository, digest, ...how })),
  );
  const done: Step[] = [];
  for (const step of batch) {
    const outcome = outcomes[pushes.indexOf(step)];
    const isRemoval = step.action === "untag" || step.action === "delete";
    if (outcome?.ok)
      done.push({ ...step, ...outcome.value, action: outcome.value.isRevived ? "restore" : "tag" });
    else if (outcome !== undefined) done.push({ ...step, problem: outcome.error });
    else done.push(...(isRemoval && step.problem === undefined ? await remove(run, step) : [step]));
  }
  for (const step of done) {
    summary.add(step);
    const { action, repository, digest, tags, conflicts, problem } = apiStep(step);
    const what = `${action} ${repository}@${digest} ${tags.join(",")}`.trimEnd();
    if (problem === undefined) run.log.info(what);
    else run.log.error(`cannot ${what}: ${problem}`);
    for (const each of conflicts)
      run.log.warn(`left the tag ${repository}:${each.tag} at ${each.digest}`);
  }
  await saveProgress(run, summary);
  for (const { problem } of done) {
    if (problem === undefined) continue;
    const message = `cannot finish the restore: ${describeFailure(problem).message}`;
    if (problem.code === "contended" || problem.code === "undetermined") throw new Error(message);
    if (problem.code === "read-only" || problem.code === "project-unknown")
      throw new FinalJobError(message);
  }
}

/** Returns no step if the tag or artifact has changed since the plan, and so stays. */
async function remove(run: Run, step: Step): Promise<Step[]> {
  const { env, store, actor, cause, selection } = run;
  const { repository, digest } = step;
  let problem: Step["problem"];
  const isKept = async (reader: Reader) => {
    problem = await whyNotToRemove(reader, step);
    return problem !== undefined;
  };
  const isOld = async (reader: Reader, of: Pick<Step, "digest">) => {
    const found = await findListedManifest(reader, repository, {
      type: "digest",
      digest: of.digest,
    });
    return found !== null && found.pushedMs <= (selection.atMs ?? 0);
  };
  const deletion = { repository, digest, actor, cause, nowMs: env.clock.now() };
  const [tag] = step.tags;
  // A new index may list older artifacts. The children of a restored index only have old push times.
  const isNew = tag === undefined && !(await withSnapshot(store, (reader) => isOld(reader, step)));
  const removed =
    tag === undefined
      ? await deleteArtifact(store, {
          ...deletion,
          onlyUntagged: true,
          isKept,
          ...(isNew && { isChildKept: isOld }),
        })
      : await deleteTagUnless(store, { ...deletion, tag }, isKept);
  if (removed.ok || problem !== undefined) return [{ ...step, problem }];
  const { error } = removed;
  const isFailure =
    error.code === "contended" || error.code === "undetermined" || error.code === "tag-immutable";
  return isFailure ? [{ ...step, problem: error }] : [];
}

async function whyNotToRemove(reader: Reader, step: Step): Promise<Step["problem"]> {
  if ((await readConfiguration(reader)).read_only) return { code: "read-only" };
  const project = await findProject(reader, step.project.name);
  if (project?.id !== step.project.id) return { code: "project-unknown" };
  return (await readTrashPeriod(reader, project)).periodMs > 0 ? undefined : { code: "bin-off" };
}

/** If the commit fails, the next batch or the end of the run stores the progress. */
async function saveProgress(run: Run, summary: Summary): Promise<void> {
  await runTransaction<null, never>(run.store, async (transaction) => {
    const execution = await findExecution(transaction, run.execution);
    if (execution === null) return ok(null);
    const earlier = (execution.attributes as RestoreProgress).warnings;
    const progress: RestoreProgress = {
      counts: { ...summary.counts },
      problems: summary.problems.slice(0, problemsMax),
      warnings: [...new Set([...earlier, ...(await summary.warnings(transaction, run.selection))])],
    };
    run.report(progress);
    putExecution(transaction, {
      ...execution,
      attributes: { ...execution.attributes, ...progress },
    });
    return ok(null);
  });
}
