// Plans putting repositories back as they were at a time: first the tags of that time, then the artifacts
// that were deleted since, and last the removal of what arrived since. Nothing is removed unless all the
// rest can be restored. Accessories follow their subject, so an image that stays keeps its newer signatures.

import type { Reader, Snapshot } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import type { Project } from "../../../base/index.ts";
import {
  entriesOf,
  entryTags,
  findListedManifest,
  lastArrivalMs,
  lastPushMs,
  listCandidates,
  listRepositoryNames,
  listTagsAt,
  type ManifestOf,
  manifestName,
  manifestOutlines,
  pathOf,
  readTrashPeriod,
  repositoryOf,
  restoredArtifacts,
  subjectOfTag,
  type TagAt,
  wasPresentAt,
} from "../../../content/index.ts";
import { findSource } from "../restore/entry-writes.store.ts";
import {
  allOf,
  conflictStep,
  immutability,
  isPresent,
  type Selection,
  type Step,
  type Survivor,
  stepOf,
  tagStep,
} from "./steps.store.ts";

interface Scope extends Selection {
  readonly project: Project;
  readonly atMs: number;
}

/** What the restoring steps leave for the removals. */
interface Restores {
  /** The artifacts that they restore or tag. */
  readonly kept: Set<string>;
  readonly survivors: Map<RepositoryName, Survivor>;
  isComplete: boolean;
}

/** Beyond this many artifacts a plan may list steps that turn out to have nothing to do. */
const keptMax = 100_000;

const accessoryWarning =
  "The restore brings back signatures or other accessories that were deleted on their own.";

export async function* pointInTimeSteps(reader: Snapshot, scope: Scope): AsyncGenerator<Step> {
  const { project, path } = scope;
  const only = path === undefined ? null : repositoryOf(project, { projectId: project.id, path });
  const restores: Restores = { kept: new Set(), survivors: new Map(), isComplete: true };
  yield* restoringSteps(reader, scope, only, restores);

  let problem: Step["problem"] = restores.isComplete ? undefined : { code: "incomplete" };
  if ((await readTrashPeriod(reader, project)).periodMs === 0) problem = { code: "bin-off" };
  const repositories = allOf(async (page) => {
    const { names, more } = await listRepositoryNames(reader, { ...page, project: project.name });
    return { items: names, next: more ? (names.at(-1) ?? null) : null };
  });
  for await (const repository of only === null ? repositories : [only]) {
    yield* removalSteps(reader, scope, repository, { ...restores, problem });
  }
}

async function* restoringSteps(
  reader: Reader,
  scope: Scope,
  repository: RepositoryName | null,
  restores: Restores,
): AsyncGenerator<Step> {
  const { project, path, atMs, askedMs } = scope;
  const { kept, survivors } = restores;
  const keep = (step: Step): Step => {
    if (kept.size < keptMax) kept.add(manifestName(step));
    if (!survivors.has(step.repository) && !step.warnings?.includes(accessoryWarning))
      survivors.set(step.repository, { digest: step.digest, tag: step.tags[0] });
    return step;
  };

  for await (const change of changesSince(reader, scope, repository)) {
    if (change.past === null || (await followsSubject(reader, project, change))) continue;
    const step = await changeStep(reader, scope, change);
    if (step === null || step.problem !== undefined || step.conflictCount > 0) {
      restores.isComplete = false;
      if (step !== null) yield step;
    } else yield keep(kept.has(manifestName(step)) ? { ...step, action: "tag" } : step);
  }

  for await (const entry of entriesOf(reader, { projectId: project.id, path })) {
    if (entry.deletedMs <= atMs) break;
    if (!wasPresentAt(entry, atMs) || entry.deletedMs > askedMs) continue;
    const target = { project, repository: repositoryOf(project, entry), digest: entry.digest };
    if (kept.has(manifestName(target)) || (await isPresent(reader, target))) continue;
    const outline = await manifestOutlines.readable.get(reader, entry.digest);
    const warnings = outline?.isAccessory ? [accessoryWarning] : [];
    yield keep({ ...stepOf("restore", target), warnings, how: { tags: [] } });
  }
}

/** Deletes the newer tags of the repository, and then the newer artifacts that have no tag left. */
async function* removalSteps(
  reader: Snapshot,
  scope: Scope,
  repository: RepositoryName,
  { kept, survivors, problem }: Restores & Pick<Step, "problem">,
): AsyncGenerator<Step> {
  const { project, askedMs } = scope;
  const steps: Step[] = [];
  const changed = new Set<Tag>();
  const leaving = new Set<Tag>();
  for await (const change of changesSince(reader, scope, repository)) {
    const { tag, past, current } = change;
    changed.add(tag);
    if (current === null || (await followsSubject(reader, project, change))) continue;
    const target = { project, repository, digest: current };
    if (past !== null) {
      if (problem?.code !== "incomplete") leaving.add(tag);
    } else if (change.changedMs > askedMs) yield conflictStep(target, tag, current);
    else {
      const own = problem ?? (await immutability(reader, repository, tag));
      if (own === undefined) leaving.add(tag);
      steps.push({ ...stepOf("untag", target, [tag]), problem: own });
    }
  }

  let survivor = survivors.get(repository);
  const isKept = (at: Reader, of: ManifestOf) => isOldOrRenewed(at, scope, of);
  const artifacts = allOf(async ({ after }) => {
    const { candidates, next } = await listCandidates(reader, repository, after as Digest | null);
    return { items: candidates, next };
  });
  for await (const { digest, tags } of artifacts) {
    const target = { project, repository, digest };
    const tag = tags.find((each) => !changed.has(each.tag))?.tag;
    if (tag !== undefined && survivor?.tag === undefined) survivor = { digest, tag };
    if (kept.has(manifestName(target)) || tags.some((each) => !leaving.has(each.tag))) continue;
    if (await isKept(reader, target)) survivor ??= { digest };
    else steps.push({ ...stepOf("delete", target), problem, isKept });
  }

  const warnings =
    survivor === undefined ? [`${repository} had no artifacts then; the restore empties it.`] : [];
  for (const step of steps) yield { ...step, survivor, warnings };
}

function changesSince(reader: Reader, { project, atMs }: Scope, repository: RepositoryName | null) {
  return allOf((page) => listTagsAt(reader, { project, repository, atMs }, page));
}

/** Returns true for the tag of an accessory that stays, goes or comes back with its subject. */
async function followsSubject(
  reader: Reader,
  project: Project,
  { repository, tag, past, current }: TagAt,
): Promise<boolean> {
  const digest = past === "unknown" ? current : (past ?? current);
  const subject = subjectOfTag(tag);
  if (subject === null || subject === digest) return false;
  if (current !== null || digest === null) return true;
  const source = await findSource(reader, { project, repository, digest: subject });
  if (source === null) return true;
  return source.from !== null && (await entryTags.has(reader, { ...source.from, digest, tag }));
}

/** Returns null if the tag is absent and stays so, because its past is unknown or it was just deleted. */
async function changeStep(
  reader: Reader,
  { project, atMs, askedMs }: Scope,
  { repository, tag, past, current, pushedMs, changedMs }: TagAt,
): Promise<Step | null> {
  const digest = past === "unknown" ? current : past;
  if (digest === null) return null;
  const target = { project, repository, digest };
  if (past === "unknown")
    return { ...stepOf("tag", target, [tag]), problem: { code: "history-expired" } };
  if (changedMs > askedMs) return current === null ? null : conflictStep(target, tag, current);
  const step = await tagStep(reader, target, {
    tag,
    pushedMs: pushedMs ?? atMs,
    expected: current,
  });
  return (subjectOfTag(tag) ?? digest) === digest
    ? step
    : { ...step, warnings: [accessoryWarning] };
}

/** Returns true if the repository had the manifest at that time, or received it again after the plan. */
async function isOldOrRenewed(
  reader: Reader,
  { project, atMs, askedMs }: Scope,
  of: ManifestOf,
): Promise<boolean> {
  const { repository, digest } = of;
  const record = await findListedManifest(reader, repository, { type: "digest", digest });
  if (record === null) return false;
  if (Math.max(lastArrivalMs(record), (await lastPushMs(reader, of)) ?? 0) > askedMs) return true;
  // Release 0.3.0 recorded the absence of a restored artifact only here.
  const absence = record.presence ? undefined : (await restoredArtifacts.get(reader, of))?.absence;
  if (absence !== undefined && absence.fromMs <= atMs && atMs < absence.untilMs) return false;
  if (wasPresentAt(record, atMs)) return true;
  // It may have been deleted and pushed again.
  const filter = { projectId: project.id, path: pathOf(repository), digest };
  for await (const entry of entriesOf(reader, filter)) {
    if (wasPresentAt(entry, atMs) && atMs < entry.deletedMs) return true;
  }
  return false;
}
