// Lists the steps of a selection, and sums up steps that are planned or done.

import type { Reader, Snapshot } from "@sampan/kv/txn";
import {
  type ApiRestoreCounts,
  type ApiRestorePlan,
  type ApiRestoreStep,
  restoreItemsMax,
} from "../../../schema/restore.ts";
import { findProjectById, type Project } from "../../projects/projects.store.ts";
import { describeFailure } from "../restore/failure.ts";
import { replicationWarning, restoreWarnings } from "../restore/warnings.ts";
import { executionSteps, repositorySteps } from "./deletions.store.ts";
import { pointInTimeSteps } from "./point-in-time.store.ts";
import { noCounts } from "./queue.ts";
import type { Selection, Step } from "./steps.store.ts";

export async function* stepsOf(reader: Snapshot, selection: Selection): AsyncGenerator<Step> {
  const { execution, atMs, projectId } = selection;
  if (execution !== undefined) return yield* executionSteps(reader, selection, execution);
  const project = await findProjectById(reader, projectId ?? 0);
  if (project === null) return;
  if (atMs === undefined) yield* repositorySteps(reader, selection, project);
  else yield* pointInTimeSteps(reader, { ...selection, project, atMs });
}

export async function planRestore(reader: Snapshot, selection: Selection): Promise<ApiRestorePlan> {
  const summary = new Summary(noCounts);
  for await (const step of stepsOf(reader, selection)) summary.add(step);
  const { counts, total, problems, others } = summary;
  const steps = [...problems, ...others].slice(0, restoreItemsMax);
  return {
    counts,
    total,
    steps,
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
    if (step.problem !== undefined) counts.failed += 1;
    else if (step.action === "untag") counts.deleted_tags += 1;
    else if (step.action === "delete") counts.deleted_artifacts += 1;
    else {
      counts.artifacts += step.action === "restore" ? 1 : 0;
      for (const warning of step.warnings ?? []) this.warn(warning);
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
