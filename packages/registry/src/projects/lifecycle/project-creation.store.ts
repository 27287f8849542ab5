// Creates a project with its quota, its owner's membership and its place among the routed names.

import { err, ok, type Result } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import { newMemberId, putMember, userIds } from "../../access/index.ts";
import {
  auditRouting,
  type CommitFailure,
  type CveAllowlist,
  createOutbox,
  emptyAllowlist,
  idSequences,
  lineUpForNumber,
  type MirrorExists,
  moveMirror,
  type OnCreated,
  type Outbox,
  type Project,
  type ProjectMetadata,
  type ProjectName,
  projectIds,
  projectIn,
  projectRecords,
  putIsPublic,
  type Routing,
  replacedAllowlist,
  runTransaction,
  setLocalName,
  takeId,
  withPolicyDefaults,
} from "../../base/index.ts";
import { addQuota, unlimitedBytes } from "../../content/index.ts";
import { linkUpstream } from "../../remote/index.ts";

export interface ProjectCreation {
  readonly name: ProjectName;
  readonly public: boolean;
  readonly internal?: boolean;
  /** The storage limit; unlimited if absent. It applies only if the project is new. */
  readonly storageLimitBytes?: number;
  readonly metadata?: ProjectMetadata;
  readonly cveAllowlist?: CveAllowlist;
  /** Makes the project a proxy cache of this registry. */
  readonly registryId?: number;
  readonly routing?: Routing;
  /** True if an administrator chose the name (base/settings/projects/local-names.store.ts). */
  readonly hasLocalName?: boolean;
  /** Becomes the owner. */
  readonly actor: string;
  /**
   * The owner's user ID; the user becomes project administrator. Absent if the owner is no user.
   */
  readonly ownerId?: number;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export type ProjectCreationFailure =
  MirrorExists | { readonly code: "project-exists" } | { readonly code: "registry-unknown" };

export function createProject(
  store: Store,
  creation: ProjectCreation,
  onCreated?: OnCreated,
): Promise<Result<Project, ProjectCreationFailure | CommitFailure>> {
  return runTransaction<Project, ProjectCreationFailure>(store, async (transaction, attempt) => {
    await lineUpForNumber(transaction, projectSequence, attempt);
    const found = await projectRecords.get(transaction, creation.name);
    if (found !== null && attempt.isOurs(BigInt(found.birthTs))) return ok(projectIn(found));
    if (found !== null) return err({ code: "project-exists" as const });
    const { name, registryId, actor, nowMs } = creation;
    if (registryId !== undefined && !(await linkUpstream(transaction, registryId, name))) {
      return err({ code: "registry-unknown" });
    }
    const taken = await moveMirror(transaction, { name, ...creation.routing });
    if (taken !== null) return err(taken);
    const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
    const project = await addProject(transaction, outbox, creation);
    await setLocalName(transaction, name, creation.hasLocalName ? "ordinary" : null);
    await onCreated?.(transaction, project);
    return ok(project);
  });
}

/** The transaction must have checked that no project has this name. */
export async function addProject(
  transaction: Transaction,
  outbox: Outbox,
  creation: ProjectCreation,
): Promise<Project> {
  const { name, metadata = {}, cveAllowlist = emptyAllowlist } = creation;
  const { actor, nowMs } = creation;
  const ownerId = await lockOwner(transaction, creation.ownerId ?? 0);
  const project: Project = {
    id: await takeId(transaction, "project", { name, actor }),
    name,
    public: creation.public,
    ...(creation.internal && { internal: true }),
    owner: actor,
    ownerId,
    metadata: withPolicyDefaults(metadata),
    cveAllowlist: replacedAllowlist(emptyAllowlist, cveAllowlist),
    ...(creation.registryId === undefined ? {} : { registryId: creation.registryId }),
    ...creation.routing,
    createdMs: nowMs,
    updatedMs: nowMs,
  };
  insertProject(transaction, outbox, project);
  auditRouting(outbox, {}, project);
  const { storageLimitBytes: hardBytes = unlimitedBytes } = creation;
  addQuota(transaction, name, { hardBytes, nowMs });
  if (ownerId !== 0) {
    const member = { project: name, userId: ownerId, role: "projectAdmin", actor, nowMs } as const;
    const memberId = await newMemberId(transaction, { ...member, name: actor });
    putMember(transaction, { ...member, memberId }, nowMs);
  }
  return project;
}

/** Writes the records of a new or restored project. */
export function insertProject(transaction: Transaction, outbox: Outbox, project: Project): void {
  const { name } = project;
  projectRecords.put(transaction, name, {
    ...project,
    birthTs: String(transaction.startTs),
    marksReplicas: true,
  });
  projectIds.put(transaction, project.id, { name });
  // Skipped for a private project: a delete writes a tombstone that every list would scan.
  if (project.public || project.internal) putIsPublic(transaction, project);
  outbox.add({ type: "project.created", project: name, public: project.public });
}

/**
 * Conflicts with a concurrent deletion of the user, which would orphan the membership. Returns 0 if
 * the user is already deleted.
 */
async function lockOwner(transaction: Transaction, id: number): Promise<number> {
  if (id === 0 || !(await userIds.has(transaction, id))) return 0;
  await transaction.lock([userIds.key(id)]);
  return id;
}

const projectSequence = idSequences.project;
