// Deletes a project, in this order:
//
//   1. It stores a record that makes the project refuse pushes (project-deletions.store.ts).
//   2. It checks what can refuse the deletion. A refusal removes the record, and nothing was deleted.
//   3. It condemns and empties the repositories, and waits for the pushes that were in flight.
//   4. It removes the settings and the project. The last transaction also removes the record.
//
// Each step can be repeated, so any number of processes may work on one deletion, and resume it.

import { isDeepStrictEqual } from "node:util";
import { type Env, err, ok, type Result } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import type { Key, Range, Store, Timestamp, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  keepRobot,
  keptRobots,
  removeProjectMembers,
  removeProjectRobots,
} from "../../access/index.ts";
import {
  type CommitFailure,
  createOutbox,
  deletePage,
  endProjectLog,
  findProject,
  inProject,
  isReadOnly,
  keptSettings,
  live,
  moveMirror,
  oneSnapshot,
  type Project,
  type ProjectName,
  projectIds,
  projectRecords,
  publicProjects,
  readConfiguration,
  readHead,
  reserveName,
  runTransaction,
  scanPages,
  setLocalName,
  withSnapshot,
} from "../../base/index.ts";
import {
  advanceDeletion,
  anyRepositories,
  auditPurge,
  blobLinks,
  condemnLinksPage,
  condemnLive,
  decodeRepository,
  findImmutable,
  type Label,
  listDeletions,
  listRepositoryNames,
  manifestLinks,
  type PendingProjectDeletion,
  projectDeletions,
  purgeEntries,
  quotaRecords,
  type RepositoryCursor,
  readImmutableTags,
  readTrashPeriod,
  removeProjectLabels,
  removeProjectTombstones,
  removeQuota,
  repositoriesRange,
  repositoryRecords,
  undoneDeletions,
} from "../../content/index.ts";
import { overrides, upstreamLinks } from "../../remote/index.ts";
import { deleteProjectRecords, purgeProjectRecords } from "../tables.ts";
import { keepProject, keepSetting } from "../undo/projects/deleted.store.ts";
import { runDeletionStep, type StepBody, type StepFailure } from "./project-deletions.store.ts";

export interface ProjectDeletion {
  readonly name: ProjectName;
  /** The expected project ID, because a new project may have taken the name. */
  readonly id?: number;
  /** Runs when the project has no content left, unless another process has finished the deletion. */
  readonly onEmptied?: () => Promise<Result<unknown, CommitFailure>>;
  /** The project cannot be restored. */
  readonly isPermanent?: boolean;
  /** Also deletes the repositories, unless one has an immutable tag. */
  readonly isRecursive?: boolean;
  readonly actor: string;
}

export type ProjectDeletionFailure =
  | { readonly code: "project-unknown" }
  /** A deletion that has begun continues when read-only mode ends. */
  | { readonly code: "read-only" }
  /** It has repositories or, for a recursive deletion, an immutable tag. Nothing was deleted. */
  | { readonly code: "project-not-empty" };

/** Once the deletion has begun, the registries finish it even if this call fails. */
export async function deleteProject(
  env: Env,
  store: Store,
  what: ProjectDeletion,
): Promise<Result<null, ProjectDeletionFailure | CommitFailure>> {
  const begun = await beginProjectDeletion(store, what, env.clock.now());
  if (!begun.ok) return begun;
  const finished = await finishProjectDeletion({ env, store, ...what });
  if (finished.ok) return finished;
  if (finished.error.code !== "ended") return err(finished.error);
  const project = await withSnapshot(store, (reader) => findProject(reader, what.name));
  return project?.id === begun.value ? err({ code: "project-not-empty" }) : ok(null);
}

/** Closes the project to pushes, or joins a deletion that has. Returns the project's ID. */
export function beginProjectDeletion(
  store: Store,
  { name, id, actor, isPermanent = false, isRecursive = false }: ProjectDeletion,
  nowMs: number,
): Promise<Result<number, ProjectDeletionFailure | CommitFailure>> {
  return runTransaction<number, ProjectDeletionFailure>(store, async (transaction) => {
    const project = await findProject(transaction, name);
    if (project === null || (id ?? project.id) !== project.id)
      return err({ code: "project-unknown" });
    if ((await readConfiguration(transaction)).read_only) return err({ code: "read-only" });
    const stored = await projectDeletions.get(transaction, name);
    const earlier = stored?.id === project.id ? stored : null;
    const pending = {
      ...(earlier ?? { id: project.id, actor, nowMs }),
      isPermanent: isPermanent || earlier?.isPermanent === true,
      isRecursive: isRecursive || earlier?.isRecursive === true,
    };
    if (!pending.isRecursive && (await readCondemned(transaction, name)) === null)
      return err({ code: "project-not-empty" });
    // Conflicts with a push that creates a repository.
    await transaction.lock([projectRecords.key(name)]);
    projectDeletions.put(transaction, name, pending);
    return ok(project.id);
  });
}

interface Run extends Pick<ProjectDeletion, "name" | "onEmptied"> {
  readonly env: Env;
  readonly store: Store;
  readonly signal?: AbortSignal;
}

/**
 * `refilled` means that a push has reached the project: one that was in flight, or through an older
 * release.
 */
type Stage = Result<"done" | "refilled", StepFailure>;

/** A further pass is left to the next call. */
const passesMax = 5;

/** Does what is left of the project's pending deletion. */
export async function finishProjectDeletion(run: Run): Promise<Result<null, StepFailure>> {
  for (let passes = 0; passes < passesMax; passes += 1) {
    let stage: Stage = ok("done");
    for (const next of [condemnRepositories, removeRepositories, removeLeftovers, removeRecords]) {
      if (stage.ok && stage.value === "done") stage = await next(run);
    }
    if (!stage.ok) return stage;
    if (stage.value === "done") return ok(null);
  }
  return err({ code: "contended" });
}

function step<Value>(run: Run, body: StepBody<Value>): Promise<Result<Value, StepFailure>> {
  run.signal?.throwIfAborted();
  return runDeletionStep(run.store, run.name, body);
}

function outlive({ store, signal }: Run): Promise<void> {
  return signal === undefined ? store.outlive() : unlessAborted(store.outlive(), signal);
}

/** Repositories per transaction. Each may have a description to copy. */
const condemnedPage = 16;

async function* liveRepositories({ store, name }: Run): AsyncGenerator<readonly RepositoryName[]> {
  for (let after: string | null = null; ;) {
    const cursor: RepositoryCursor = { project: name, after, limit: condemnedPage };
    const { names, more } = await withSnapshot(store, (at) => listRepositoryNames(at, cursor));
    if (names.length > 0) yield names;
    if (!more) return;
    after = names.at(-1) ?? null;
  }
}

async function condemnRepositories(run: Run): Promise<Stage> {
  let isChecked = false;
  for await (const names of liveRepositories(run)) {
    if (!isChecked) {
      const checked = await checkRepositories(run);
      if (!checked.ok) return checked;
      isChecked = true;
    }
    const condemned = await step(run, async (transaction, pending) => {
      // This is a later deletion than the one that was checked.
      if (pending.isChecked !== true) return false;
      const { actor, nowMs, isPermanent } = pending;
      const records = await anyRepositories.getMany(transaction, names);
      for (const [index, repository] of names.entries()) {
        const record = records[index];
        if (record?.state.type !== "live") continue;
        await condemnLive(transaction, { repository, actor, nowMs, isPermanent }, record);
      }
      return true;
    });
    if (!condemned.ok) return condemned;
    if (!condemned.value) return ok("refilled");
  }
  return ok("done");
}

/** Decides whether the repositories may be deleted, and cancels the deletion if not. */
async function checkRepositories(run: Run): Promise<Result<null, StepFailure>> {
  const seen = await step(run, async (_, pending) => pending);
  if (!seen.ok) return seen;
  if (seen.value.isChecked) return ok(null);
  const isAllowed = seen.value.isRecursive && !(await hasImmutableTag(run));
  const decided = await step(run, async (transaction, pending) => {
    if (!isDeepStrictEqual(pending, seen.value)) return true;
    if (isAllowed) projectDeletions.put(transaction, run.name, { ...pending, isChecked: true });
    else projectDeletions.delete(transaction, run.name);
    return isAllowed;
  });
  if (!decided.ok) return decided;
  return decided.value ? ok(null) : err({ code: "ended" });
}

async function hasImmutableTag(run: Run): Promise<boolean> {
  let hasWaited = false;
  for await (const names of liveRepositories(run)) {
    for (const repository of names) {
      const immutable = await withSnapshot(run.store, (at) => readImmutableTags(at, repository));
      if (immutable.isEmpty) continue;
      // A push that began before the project was closed may still add an immutable tag.
      if (!hasWaited) await outlive(run);
      hasWaited = true;
      const of = { repository, digest: null };
      if (await withSnapshot(run.store, (at) => findImmutable(at, of, immutable))) return true;
    }
  }
  return false;
}

/** Empties the condemned repositories, and removes them once no push into them can still commit. */
async function removeRepositories(run: Run): Promise<Stage> {
  const { store, name } = run;
  const read = await step(run, async (transaction) => {
    const found = await readCondemned(transaction, name);
    // Every deletion of a manifest would fail to update an unreadable quota.
    const quota = found && (await quotaRecords.withFallback("unreadable").get(transaction, name));
    if (quota === "unreadable") removeQuota(transaction, name);
    return found;
  });
  if (!read.ok) return read;
  const condemned = read.value;
  if (condemned === null) return ok("refilled");
  for (;;) {
    const [repository] = await listDeletions(store, name, 1);
    if (repository === undefined) break;
    run.signal?.throwIfAborted();
    if (await isReadOnly(store)) return err({ code: "read-only" });
    const advanced = await advanceDeletion(store, repository);
    if (!advanced.ok) return advanced;
  }
  if (condemned.size > 0) await outlive(run);
  return repeat(run, (transaction) => sweepCondemned(transaction, name, condemned));
}

type Progress = "more" | "done" | "refilled";

async function repeat(run: Run, body: StepBody<Progress>): Promise<Stage> {
  for (;;) {
    const progress = await step(run, body);
    if (!progress.ok) return progress;
    if (progress.value !== "more") return ok(progress.value);
  }
}

/** Repository → when it was condemned. */
type Condemned = ReadonlyMap<string, Timestamp>;

const repositoriesPage = 1_000;

/** Returns null if the project has a live repository. */
async function readCondemned(
  transaction: Transaction,
  project: ProjectName,
): Promise<Condemned | null> {
  const condemned = new Map<string, Timestamp>();
  const range = repositoriesRange(project, null);
  for await (const page of scanPages(oneSnapshot(transaction), range, {
    limit: repositoriesPage,
  })) {
    for (const { key, value } of page) {
      const { state } = decodeRepository(value);
      if (state.type === "live") return null;
      condemned.set(repositoryRecords.idOf(key), state.atTs);
    }
  }
  return condemned;
}

/** Repositories per transaction. Each costs two reads and one write. */
const sweptPage = 100;

/**
 * Removes a page of the repositories condemned before the wait, and revives any that a push
 * reached.
 */
async function sweepCondemned(
  transaction: Transaction,
  project: ProjectName,
  condemned: Condemned,
): Promise<Progress> {
  const range = repositoriesRange(project, null);
  const entries = await transaction.scan(range, { limit: sweptPage });
  for (const { key, value } of entries) {
    const record = decodeRepository(value);
    const repository = repositoryRecords.idOf(key);
    const waited =
      record.state.type === "condemned" && condemned.get(repository) === record.state.atTs;
    // The repository was revived, created or condemned again during the wait.
    if (!waited) return "refilled";
    const manifests = manifestLinks.range({ repository });
    const reached = (await transaction.scan(manifests, { limit: 1, keysOnly: true })).length > 0;
    if (reached) {
      repositoryRecords.put(transaction, repository, { ...record, state: live });
    } else {
      repositoryRecords.delete(transaction, repository);
    }
  }
  return entries.length > 0 ? "more" : "done";
}

/** Removes the blobs that no manifest references and, for a permanent deletion, the recycle bin. */
async function removeLeftovers(run: Run): Promise<Stage> {
  const { env, store, name } = run;
  // A later project of this name must not inherit blobs that were uploaded but never referenced.
  const links = inProject(blobLinks, name);
  for (let start: Key | null = links.start; start !== null;) {
    const range: Range = { ...links, start };
    const page = await step(run, (transaction, { isPermanent }) =>
      condemnLinksPage(transaction, range, env.clock.now(), isPermanent),
    );
    if (!page.ok) return page;
    start = page.value;
  }
  const prepared = await run.onEmptied?.();
  if (prepared?.ok === false) return prepared;
  const pending = await step(run, async (_, pending) => pending);
  if (!pending.ok) return pending;
  const { id: projectId, actor, isPermanent } = pending.value;
  if (!isPermanent) return ok("done");
  const purge = { project: name, actor, nowMs: env.clock.now(), isNew: true };
  const purged = await purgeEntries(store, { projectId }, purge);
  return purged.ok ? ok("done") : purged;
}

function removeRecords(run: Run): Promise<Stage> {
  return repeat(run, (transaction, pending, project) =>
    removeProject(transaction, { ...pending, nowMs: run.env.clock.now() }, project),
  );
}

async function removeProject(
  transaction: Transaction,
  what: PendingProjectDeletion,
  project: Project,
): Promise<Progress> {
  const { actor, nowMs } = what;
  const { name } = project;
  const range = repositoriesRange(name, null);
  const repositories = await transaction.scan(range, { limit: 1, keysOnly: true });
  if (repositories.length > 0) return "refilled";
  const isKept = !what.isPermanent && (await readTrashPeriod(transaction, project)).periodMs > 0;
  const keepLabel = (value: Label) => {
    if (isKept) keepSetting(transaction, project.id, { part: "label", value });
  };
  if (!isKept && (await deletePage(transaction, keptSettings.range({ projectId: project.id }))))
    return "more";
  if (!isKept && (await deletePage(transaction, keptRobots.range({ projectId: project.id }))))
    return "more";
  if (await deletePage(transaction, undoneDeletions.range({ projectId: project.id })))
    return "more";
  if (await removeProjectLabels(transaction, project.id, keepLabel)) return "more";
  if (await removeProjectRobots(transaction, project.id, isKept ? keepRobot : null)) return "more";
  if (await removeProjectTombstones(transaction, name)) return "more";
  if (isKept) await keepProject(transaction, project, what);
  else await purgeProjectRecords(transaction, project);
  projectRecords.delete(transaction, name);
  projectDeletions.delete(transaction, name);
  projectIds.delete(transaction, project.id);
  if (project.public || project.internal) publicProjects.delete(transaction, name);
  if (project.registryId !== undefined)
    upstreamLinks.delete(transaction, { registryId: project.registryId, project: name });
  else reserveName(transaction, name);
  // A virtual project has no repositories whose names would stay reserved.
  if (project.virtualOf !== undefined)
    overrides.put(transaction, name, { name, origin: "declared", actor, createdMs: nowMs });
  if (project.registryId ?? project.virtualOf) await setLocalName(transaction, name, "routed");
  await moveMirror(transaction, { name }, project.mirrorHost);
  await deleteProjectRecords(transaction, project);
  await removeProjectMembers(transaction, name);
  if (what.isPermanent) auditPurge(transaction, what, { resource: "project", name });
  endProjectLog(transaction, name, (await readHead(transaction)).seq);
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "project.deleted", project: name });
  return "done";
}
