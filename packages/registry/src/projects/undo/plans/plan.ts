// Lists the steps of a selection, and sums up steps that are planned or done.

import type { Reader, Snapshot } from "@sampan/kv/txn";
import {
  type ApiRestoreCounts,
  type ApiRestorePlan,
  type ApiRestoreStep,
  findProjectById,
  ignoreUnreadable,
  type Project,
  restoreItemsMax,
} from "../../../base/index.ts";
import { findSource } from "../restore/entry-writes.store.ts";
import { describeFailure } from "../restore/failure.ts";
import type { Restoration } from "../restore/restoration.store.ts";
import { replicationWarning, restoreWarnings, withdrawalWarning } from "../restore/warnings.ts";
import { undoesWithdrawal } from "../restore/withdrawals.store.ts";
import { executionSteps, repositorySteps } from "./deletions.store.ts";
import { pointInTimeSteps } from "./point-in-time.store.ts";
import { noCounts } from "./queue.ts";
import { fitsQuota, overdraftOf, type QuotaPlan, quotaWarning } from "./quota.core.ts";
import { planQuota } from "./quota.store.ts";
import {
  isRemoval,
  mayDeleteFor,
  restorationOf,
  type Selection,
  type Step,
} from "./steps.store.ts";

export interface Plan {
  /** Null unless the selection is in one project, and that has a limit. */
  readonly quota: QuotaPlan | null;
  /** All removals come last. */
  readonly steps: AsyncIterable<Step>;
}

export async function openPlan(reader: Snapshot, selection: Selection): Promise<Plan> {
  const project = await findProjectById(reader, selection.projectId ?? 0);
  const all = () => permittedSteps(reader, selection, project);
  const quotaOf = (planned: AsyncIterable<Step>) =>
    project && planQuota(reader, project.name, planned);
  let steps = all;
  let quota = await quotaOf(steps());
  if (quota !== null && !fitsQuota(quota)) {
    // The eStargz copies of the first artifacts must not take the space of the later ones.
    steps = () => withoutCopies(all());
    quota = await quotaOf(steps());
  }
  if (quota === null || selection.atMs === undefined) return { quota, steps: steps() };
  return { quota, steps: withinQuota(steps(), quota) };
}

async function* withoutCopies(steps: AsyncIterable<Step>): AsyncGenerator<Step> {
  for await (const step of steps) {
    yield step.how ? { ...step, how: { ...step.how, withoutCopies: true } } : step;
  }
}

async function* permittedSteps(
  reader: Snapshot,
  selection: Selection,
  project: Project | null,
): AsyncGenerator<Step> {
  for await (const step of stepsOf(reader, selection, project)) {
    const what = mayDeleteFor(selection) ? null : restorationOf(step);
    // The restore checks again, and reports an unreadable record.
    const isDenied = what && (await isWithdrawn(reader, what).catch(ignoreUnreadable));
    yield isDenied ? { ...step, problem: { code: "withdrawn" } } : step;
  }
}

async function isWithdrawn(reader: Snapshot, what: Restoration): Promise<boolean> {
  const source = await findSource(reader, what);
  return source !== null && undoesWithdrawal(reader, what, source);
}

async function* stepsOf(
  reader: Snapshot,
  selection: Selection,
  project: Project | null,
): AsyncGenerator<Step> {
  const { execution, atMs } = selection;
  if (execution !== undefined) return yield* executionSteps(reader, selection, execution);
  if (project === null) return;
  if (atMs === undefined) yield* repositorySteps(reader, selection, project);
  else yield* pointInTimeSteps(reader, { ...selection, project, atMs });
}

/** A restore to a time whose result does not fit changes nothing. */
async function* withinQuota(steps: AsyncIterable<Step>, quota: QuotaPlan): AsyncGenerator<Step> {
  const overdraftBytes = overdraftOf(quota);
  for await (const step of steps) {
    if (!fitsQuota(quota)) yield { ...step, problem: step.problem ?? { code: "over-quota" } };
    else yield step.how ? { ...step, how: { ...step.how, overdraftBytes } } : step;
  }
}

export async function planRestore(reader: Snapshot, selection: Selection): Promise<ApiRestorePlan> {
  const summary = new Summary(noCounts);
  const { quota, steps: all } = await openPlan(reader, selection);
  const warning = quota && quotaWarning(quota);
  if (warning !== null) summary.warn(warning);
  for await (const step of all) summary.add(step);
  const { counts, total, problems, others } = summary;
  const steps = [...problems, ...others].slice(0, restoreItemsMax);
  return {
    counts,
    total,
    steps,
    ...(quota && {
      quota: {
        hard_bytes: quota.hardBytes,
        used_bytes: quota.usedBytes,
        added_bytes: quota.addedBytes,
        freed_bytes: quota.freedBytes,
        fits: fitsQuota(quota),
      },
    }),
    warnings: await summary.warnings(reader, selection),
    planned_at: new Date(selection.askedMs).toISOString(),
  };
}

const stepTagsMax = 10;
const warningsMax = 20;
const warnedProjectsMax = 10;

export function apiStep({
  action,
  repository,
  digest,
  tags,
  conflicts,
  problem,
}: Step): ApiRestoreStep {
  return {
    action,
    repository,
    digest,
    tags: tags.slice(0, stepTagsMax),
    conflicts: conflicts.slice(0, stepTagsMax),
    ...(problem && { problem: describeFailure(problem).message }),
  };
}

export class Summary {
  readonly counts: ApiRestoreCounts;
  readonly problems: ApiRestoreStep[] = [];
  readonly others: ApiRestoreStep[] = [];
  total = 0;
  /** True if something that was to be restored is missing. */
  isIncomplete = false;
  readonly #projects = new Map<number, Project>();
  readonly #warnings = new Set<string>();
  #hasUntagged = false;

  /** `done` is the work of earlier runs. Their failures and conflicts are met and counted again. */
  constructor(done: ApiRestoreCounts) {
    this.counts = { ...done, failed: 0, conflicts: 0 };
  }

  add(step: Step): void {
    const { counts } = this;
    const list = step.problem !== undefined || step.conflictCount > 0 ? this.problems : this.others;
    if (list.length < restoreItemsMax) list.push(apiStep(step));
    this.total += 1;
    this.isIncomplete ||= isRemoval(step)
      ? step.problem?.code === "incomplete"
      : step.problem !== undefined;
    for (const warning of (step.problem === undefined && step.warnings) || []) this.warn(warning);
    if (step.problem !== undefined) counts.failed += 1;
    else if (step.action === "untag") counts.deleted_tags += 1;
    else if (step.action === "delete") counts.deleted_artifacts += 1;
    else {
      counts.artifacts += step.action === "restore" ? 1 : 0;
      if (step.lacksWithdrawn) this.warn(withdrawalWarning);
      counts.tags += step.tagCount;
      counts.conflicts += step.conflictCount;
      this.#hasUntagged ||= step.action === "restore" && step.tagCount === 0;
      if (this.#projects.size < warnedProjectsMax)
        this.#projects.set(step.project.id, step.project);
    }
  }

  warn(warning: string): void {
    const isFull = this.#warnings.size >= warningsMax && !this.#warnings.has(warning);
    this.#warnings.add(isFull ? "Further warnings are not shown." : warning);
  }

  async warnings(reader: Reader, { askedMs: nowMs, execution }: Selection): Promise<string[]> {
    if (execution?.type === "replication" && this.total > 0) this.#warnings.add(replicationWarning);
    const what = { nowMs, hasUntagged: this.#hasUntagged, isRevived: this.counts.artifacts > 0 };
    const all = [...this.#projects.values()].map((project) =>
      restoreWarnings(reader, project, what),
    );
    return [...new Set((await Promise.all(all)).flat()), ...this.#warnings];
  }
}
