// Deletes one artifact or tag that no rule retains or, in a dry run, records that it would be deleted. The
// deleting transaction checks again that the policy and the artifact are as they were when evaluated.

import { isDeepStrictEqual } from "node:util";
import type { Env } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  Ages,
  type Cause,
  FinalJobError,
  findProjectById,
  type Rule,
  readConfiguration,
  readMinimums,
  withSnapshot,
} from "../../base/index.ts";
import {
  addBlobSizes,
  type Candidate,
  deleteArtifact,
  deleteTagUnless,
  findOrigin,
  findProtection,
  hasChanged,
  hasParent,
  type ImmutableTags,
  type IsChildKept,
  immutableIn,
  lastPushMs,
  lockPulls,
  type ManifestOf,
  manifestLinks,
  manifestName,
  type OpenLocalRepository,
  type Protection,
  type PullLoss,
  planDeletion,
  readLastPulls,
  readPullLoss,
  readSparedUntil,
  tagRecords,
} from "../../content/index.ts";
import { type Policy, spareCopies } from "../../remote/index.ts";
import { type Item, itemsOf } from "./evaluation.core.ts";
import type { PackedManifests } from "./packed-manifests.core.ts";
import { findPolicy, type RunParameters } from "./records.store.ts";
import type { ReadReplicaPulls } from "./replica-pulls.ts";
import { findLabelProblem, hasOtherLabels } from "./rule-labels.store.ts";
import type { Verdict } from "./task-log.core.ts";

export interface RetentionDeps {
  readonly store: Store;
  readonly localRepository: OpenLocalRepository;
  /** Makes all processes write the pulls that they have collected. Throws if this one cannot. */
  readonly flushPulls: () => Promise<void>;
  readonly replicaPulls: ReadReplicaPulls;
  /** How long an untagged manifest is left for its index or tag to arrive. */
  readonly graceMs: number;
}

export interface Removal extends RetentionDeps, RunParameters {
  readonly env: Env;
  readonly cause: Cause;
  readonly repository: RepositoryName;
  readonly immutable: ImmutableTags;
  readonly minimums: readonly Rule[];
  /** True if a rule of the repository depends on pull times. */
  readonly pullsCount: boolean;
  /** Returns the replication policies that must not copy the deletion, because it may be in use there. */
  readonly sparingPolicies: (item: Item) => readonly Policy[];
  /** The loss of pulls that the evaluation allowed for. */
  readonly loss: PullLoss | null;
  /** The artifacts that get a verdict of their own, and so never go with an index. */
  readonly evaluated: Pick<ReadonlySet<Digest>, "has">;
  /** The repository's indexes, children and subjects, or null if not all are known. */
  readonly related: ReadonlySet<Digest> | null;
  /** The manifests that a dry run would have deleted so far. */
  readonly gone: PackedManifests;
  /** The work of garbage collection that hides the blobs of the deleted manifests. */
  readonly unmarked: Key[];
  /** The blobs of the deleted manifests, with their sizes. */
  readonly sizes: Map<Digest, number>;
}

/** Returns the reason why the run must end, or null. */
export async function whyToEnd(
  reader: Reader,
  run: RunParameters & Partial<Pick<Removal, "minimums">>,
): Promise<string | null> {
  const policy = await findPolicy(reader, run.policy);
  if (policy === null) return "the retention policy was deleted";
  // A new project may have taken the name.
  if ((await findProjectById(reader, policy.projectId)) === null) return "the project was deleted";
  if (policy.revision !== run.revision) return "the retention policy was changed; run it again";
  const problem = await findLabelProblem(reader, policy);
  if (problem !== null) return problem;
  if (run.minimums && !isDeepStrictEqual(run.minimums, (await readMinimums(reader)).retention)) {
    return "the system's retention minimums were changed; run the policy again";
  }
  if (run.isDryRun || !(await readConfiguration(reader)).read_only) return null;
  return "cannot apply the retention policy: the registry is read-only";
}

/** Also ends the run if that is why a deleting transaction did nothing. */
async function verdictOf(removal: Removal, code: string): Promise<Verdict> {
  const [reason, isUncertain] = await withSnapshot(removal.store, (reader) =>
    Promise.all([whyToEnd(reader, removal), hasLostPulls(reader, removal)]),
  );
  if (reason !== null) throw new FinalJobError(reason);
  if (isUncertain) return "UNCERTAIN";
  if (code === "tag-immutable") return "IMMUTABLE";
  return code === "contended" || code === "undetermined" ? "ERR" : "CHANGED";
}

const protectedVerdicts = {
  running: "RUNNING",
  possible: "RUNNING",
  stopped: "STOPPED",
  unknown: "UNCERTAIN",
} as const;
export const verdictFor = ({ type }: Protection): Verdict => protectedVerdicts[type];

/** Returns the verdicts. One is `DEL` if nothing prevents the deletion, which a dry run then records. */
export async function planRemovals(
  reader: Reader,
  removal: Removal,
  candidates: readonly Candidate[],
): Promise<Verdict[]> {
  const verdicts: Verdict[] = [];
  const deleted: ManifestOf[] = [];
  for (const candidate of candidates) {
    const plan = await planRemoval(reader, removal, candidate);
    verdicts.push(typeof plan === "string" ? plan : "DEL");
    if (typeof plan === "string") continue;
    for (const manifest of plan) {
      deleted.push(manifest);
      if (removal.isDryRun) removal.gone.add(manifestName(manifest));
    }
  }
  await addBlobSizes(reader, deleted, removal.sizes);
  return verdicts;
}

/** Returns the manifests that go with the artifact, or the reason why it stays. */
async function planRemoval(
  reader: Reader,
  removal: Removal,
  candidate: Candidate,
): Promise<readonly ManifestOf[] | Verdict> {
  const { repository, immutable, gone, related } = removal;
  const root = { repository, digest: candidate.digest };
  // This saves three range reads. A real deletion looks for itself, in its transaction.
  if (related?.has(root.digest) === false) return [root];
  if (await hasParent(reader, root, gone)) return "REFERENCED";
  // A user's artifact may also be the eStargz copy of another.
  const digest = (await findOrigin(reader, root))?.original;
  if (digest !== undefined && !gone.has(manifestName({ repository, digest }))) return "REFERENCED";
  const isChildKept = childKeeper(removal, candidate);
  const plan = await planDeletion(reader, root, { gone, keepSinceMs: null, isChildKept });
  return immutableIn(plan, immutable) === null ? plan.manifests : "IMMUTABLE";
}

/** A child that was recently pushed again, after its index, is probably part of a push in progress. */
function childKeeper({ env, graceMs, evaluated }: Removal, index: Candidate): IsChildKept {
  return async (reader, child) => {
    if (evaluated.has(child.digest)) return true;
    const pushedMs = (await lastPushMs(reader, child)) ?? 0;
    const ages = new Ages(env.clock);
    return (
      ages.latestMs(pushedMs) > ages.earliestMs(index.createdMs) && ages.ageOf(pushedMs) < graceMs
    );
  };
}

/** Returns true if a further loss of pulls was detected after the evaluation. */
async function hasLostPulls(reader: Reader, { pullsCount, loss }: Removal): Promise<boolean> {
  return pullsCount && (await readPullLoss(reader))?.untilMs !== loss?.untilMs;
}

export async function removeArtifact(removal: Removal, candidate: Candidate): Promise<Verdict> {
  const { env, store, repository, actor, pullsCount } = removal;
  const root = { repository, digest: candidate.digest };
  if (pullsCount) await removal.flushPulls();
  let isDeleted = false;
  const deleted = await deleteArtifact(store, {
    ...root,
    actor,
    cause: removal.cause,
    nowMs: env.clock.now(),
    // A push, a new tag and a pull each write or lock a key that the deletion writes or locks, so
    // whatever commits after this check makes the transaction run again.
    async isKept(transaction) {
      if ((await whyToEnd(transaction, removal)) !== null) return true;
      if (await hasLostPulls(transaction, removal)) return true;
      if (await hasOtherLabels(transaction, repository, candidate)) return true;
      if (pullsCount) await lockPulls(transaction, root);
      if (await hasChanged(transaction, root, { before: candidate, pullsCount })) return true;
      await spareAtReplicas(transaction, removal, candidate);
      return false;
    },
    unmarked: removal.unmarked,
    isChildKept: childKeeper(removal, candidate),
    onDeleted: () => {
      isDeleted = true;
    },
  });
  // Garbage collection finishes a deletion that failed after the artifact itself was removed.
  if (deleted.ok || isDeleted) return "DEL";
  const { error } = deleted;
  if (error.code === "manifest-in-use" && error.protection) return verdictFor(error.protection);
  if (error.code === "manifest-in-use" && error.index !== null) return "REFERENCED";
  return verdictOf(removal, error.code);
}

/** A replica keeps the accessories of what stays there, so their tags need no mark. */
async function spareAtReplicas(transaction: Transaction, removal: Removal, candidate: Candidate) {
  const policies = itemsOf(candidate, "artifact").flatMap(removal.sparingPolicies);
  if (policies.length === 0) return;
  const { repository, gone } = removal;
  const root = { repository, digest: candidate.digest };
  const isChildKept = childKeeper(removal, candidate);
  const { manifests } = await planDeletion(transaction, root, {
    gone,
    keepSinceMs: null,
    isChildKept,
  });
  const references = [
    ...candidate.tags.map(({ tag }) => tag),
    ...manifests.map(({ digest }) => digest),
  ];
  await spareCopies(transaction, policies, { repository, references });
}

/** Removes the item's one tag and leaves the artifact. */
export async function removeTag(removal: Removal, item: Item): Promise<Verdict> {
  const { env, store, repository, actor, pullsCount } = removal;
  const { digest, pulledMs } = item.candidate;
  const [tag] = item.tags;
  if (tag === undefined) return "REFERENCED";
  if (removal.immutable.has(tag)) return "IMMUTABLE";
  if (removal.isDryRun) return "DEL";
  if (pullsCount) await removal.flushPulls();
  const mustKeep = async (transaction: Transaction): Promise<boolean> => {
    if ((await whyToEnd(transaction, removal)) !== null) return true;
    const record = await tagRecords.readable.get(transaction, { repository, tag });
    if (record?.pushedMs !== item.pushedMs) return true;
    const [sparedMs = 0] = await readSparedUntil(transaction, repository, [digest]);
    if (sparedMs > (item.candidate.sparedUntilMs ?? 0)) return true;
    if (await hasOtherLabels(transaction, repository, item.candidate)) return true;
    if (!pullsCount) return false;
    if (await hasLostPulls(transaction, removal)) return true;
    await lockPulls(transaction, { repository, digest });
    const link = await manifestLinks.get(transaction, { repository, digest });
    if (link === null) return true;
    const manifest = { digest, ...link };
    const [lastPullMs = 0] = await readLastPulls(transaction, repository, [manifest]);
    return lastPullMs > pulledMs;
  };
  let isKept = false;
  let protection: Protection | null = null;
  const deletion = { repository, tag, digest, actor, cause: removal.cause, nowMs: env.clock.now() };
  const deleted = await deleteTagUnless(store, deletion, async (transaction) => {
    protection = await findProtection(transaction, { repository, digest }, deletion);
    isKept = protection !== null || (await mustKeep(transaction));
    if (!isKept)
      await spareCopies(transaction, removal.sparingPolicies(item), {
        repository,
        references: [tag],
      });
    return isKept;
  });
  if (deleted.ok && !isKept) return "DEL";
  if (protection !== null) return verdictFor(protection);
  return verdictOf(removal, deleted.ok ? "kept" : deleted.error.code);
}
