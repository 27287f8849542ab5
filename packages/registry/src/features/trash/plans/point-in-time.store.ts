// Plans putting repositories back as they were at a time: first the tags, then the artifacts that were
// deleted since, then the removal of those that were pushed since. Accessories follow their subject, so
// an image that stays keeps its newer signatures.

import type { Reader, Snapshot } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { decodeOutline } from "../../../content/manifests/content-records.ts";
import { listRepositoryNames } from "../../../content/repositories/repositories.ts";
import { subjectOfTag } from "../../../content/tags/accessory-tags.ts";
import { outlineKey } from "../../../meta/keys.ts";
import { manifestName } from "../../gc/untagged.store.ts";
import type { Project } from "../../projects/projects.store.ts";
import { listCandidates } from "../../retention/candidates.store.ts";
import type { Candidate } from "../../retention/evaluation.core.ts";
import { listTagsAt, type TagAt } from "../../tag-history/plans.store.ts";
import { entryTagKey, pathOf } from "../entries/keys.store.ts";
import { repositoryOf } from "../entries/records.store.ts";
import { entriesOf } from "../entries/search.store.ts";
import { readTrashPeriod } from "../period/period.store.ts";
import { findSource } from "../restore/entry-writes.store.ts";
import { findRestored } from "../restore/restored.store.ts";
import {
  allOf,
  conflictStep,
  immutability,
  isPresent,
  type Selection,
  type Step,
  stepOf,
  type Target,
  tagStep,
} from "./steps.store.ts";

interface Scope extends Selection {
  readonly project: Project;
  readonly atMs: number;
}

/** Beyond this many artifacts a plan may list steps that turn out to have nothing to do. */
const keptMax = 100_000;

const accessoryWarning =
  "The restore brings back signatures or other accessories that were deleted on their own.";

export async function* pointInTimeSteps(reader: Snapshot, scope: Scope): AsyncGenerator<Step> {
  const { project, path, atMs, askedMs } = scope;
  const only = path === undefined ? null : repositoryOf(project, { projectId: project.id, path });
  const isUndoable = (await readTrashPeriod(reader, project)).periodMs > 0;
  // Removing what is newer could leave these repositories empty.
  const incomplete = new Set<RepositoryName>();
  const removal = (step: Step): Step => {
    if (!isUndoable) return { ...step, problem: { code: "bin-off" } };
    return incomplete.has(step.repository) ? { ...step, problem: { code: "incomplete" } } : step;
  };
  // The artifacts that an earlier step restores or leaves tagged.
  const kept = new Set<string>();
  const keep = (repository: RepositoryName, digest: Digest | null) => {
    if (digest !== null && kept.size < keptMax) kept.add(manifestName({ repository, digest }));
  };

  for await (const change of changesSince(reader, { project, repository: only, atMs })) {
    let step = await changeStep(reader, scope, change);
    if (step === null) continue;
    if (step.problem?.code === "artifact-gone") incomplete.add(step.repository);
    if (step.action === "untag") step = removal(step);
    if (step.action === "restore" && kept.has(manifestName(step)))
      step = { ...step, action: "tag" };
    if (step.problem !== undefined || step.conflictCount > 0) keep(step.repository, change.current);
    else if (step.action !== "untag") keep(step.repository, step.digest);
    yield step;
  }

  for await (const entry of entriesOf(reader, { projectId: project.id, path })) {
    if (entry.deletedMs <= atMs) break;
    if (entry.pushedMs > atMs || entry.deletedMs > askedMs) continue;
    const target = { project, repository: repositoryOf(project, entry), digest: entry.digest };
    if (kept.has(manifestName(target)) || (await isPresent(reader, target))) continue;
    keep(target.repository, target.digest);
    const outline = await reader.get(outlineKey(entry.digest));
    const warnings =
      outline !== null && decodeOutline(outline).isAccessory ? [accessoryWarning] : [];
    yield { ...stepOf("restore", target), warnings, how: { tags: [] } };
  }

  const repositories = allOf(async (page) => {
    const { names, more } = await listRepositoryNames(reader, { ...page, project: project.name });
    return { items: names, next: more ? (names.at(-1) ?? null) : null };
  });
  for await (const repository of only === null ? repositories : [only]) {
    const artifacts = allOf(async ({ after }) => {
      const { candidates, next } = await listCandidates(reader, repository, after as Digest | null);
      return { items: candidates, next };
    });
    for await (const artifact of artifacts) {
      const target = { project, repository, digest: artifact.digest };
      if (kept.has(manifestName(target)) || artifact.repushedMs > askedMs) continue;
      if (!(await existedAt(reader, target, artifact, atMs)))
        yield removal(stepOf("delete", target));
    }
  }
}

/** Yields the tags that existed then, and after them the newer ones. */
async function* changesSince(reader: Reader, scope: Parameters<typeof listTagsAt>[1]) {
  for (const isNew of [false, true]) {
    for await (const change of allOf((page) => listTagsAt(reader, scope, page))) {
      if ((change.past === null) === isNew) yield change;
    }
  }
}

async function changeStep(
  reader: Reader,
  { project, atMs, askedMs }: Scope,
  { repository, tag, past, current, pushedMs, changedMs }: TagAt,
): Promise<Step | null> {
  const digest = past === "unknown" ? current : (past ?? current);
  if (digest === null) return null;
  const subject = subjectOfTag(tag);
  if (subject !== null && subject !== digest) {
    const source = await findSource(reader, { project, repository, digest: subject });
    if (current !== null || source === null) return null;
    // A tag that was deleted with its subject comes back with it.
    const entry = source.from;
    if (entry !== null && (await reader.get(entryTagKey(entry, digest, tag))) !== null) return null;
  }
  const target = { project, repository, digest };
  if (past === "unknown")
    return { ...stepOf("tag", target, [tag]), problem: { code: "history-expired" } };
  if (changedMs > askedMs) return current === null ? null : conflictStep(target, tag, current);
  if (past !== null) {
    const step = await tagStep(reader, target, {
      tag,
      pushedMs: pushedMs ?? atMs,
      expected: current,
    });
    return subject === null ? step : { ...step, warnings: [accessoryWarning] };
  }
  return {
    ...stepOf("untag", target, [tag]),
    problem: await immutability(reader, repository, tag),
  };
}

async function existedAt(
  reader: Reader,
  target: Target,
  artifact: Candidate,
  atMs: number,
): Promise<boolean> {
  const absence = artifact.sparedUntilMs
    ? (await findRestored(reader, target))?.absence
    : undefined;
  if (absence !== undefined && absence.fromMs <= atMs && atMs < absence.untilMs) return false;
  if (artifact.createdMs <= atMs) return true;
  // It may have been deleted and pushed again.
  const filter = {
    projectId: target.project.id,
    path: pathOf(target.repository),
    digest: target.digest,
  };
  for await (const { pushedMs, deletedMs } of entriesOf(reader, filter)) {
    if (pushedMs <= atMs && atMs < deletedMs) return true;
  }
  return false;
}
