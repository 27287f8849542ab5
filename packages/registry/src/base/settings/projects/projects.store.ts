// Stores projects, the unit of access control. They are not nested and are keyed by name; IDs exist
// only because Harbor's clients need them.

import { isDeepStrictEqual } from "node:util";
import { err, ok, type Result } from "@sampan/env";
import type { Reader, Snapshot, Store, Transaction } from "@sampan/kv/txn";
import type { ProjectName } from "../../core/project-name.ts";
import { createOutbox, type Outbox } from "../../events/outbox.ts";
import { underAfter } from "../../meta/keys.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { readable } from "../../meta/record-bytes.ts";
import { isSequenceNumber } from "../../meta/settings.ts";
import { listIds } from "../../meta/table-scans.ts";
import { projectSetting } from "../../schema/project-settings.ts";
import type { Visibility } from "../../schema/project-visibility.ts";
import { type CveAllowlist, replacedAllowlist } from "./allowlist.core.ts";
import { isReserved, type MirrorExists, moveMirror, reserveMember } from "./names.store.ts";
import { auditPolicyChange } from "./policy-audit.store.ts";
import { withPolicyDefaults } from "./policy-defaults.core.ts";
import {
  type Project,
  type ProjectMetadata,
  type ProjectRecord,
  projectIds,
  projectRecords,
  publicProjects,
  type Routing,
} from "./tables.store.ts";

export type { CveAllowlist, Project, ProjectMetadata, Routing };

const projectsTogether = 1_000;

export function projectIn(record: ProjectRecord): Project {
  const { birthTs: _, marksReplicas: __, openedMs: ___, ...project } = record;
  return project;
}

function readableProjects(values: readonly (Uint8Array | null)[]): Project[] {
  return values.flatMap((value) => readable(value, projectRecords.decode) ?? []).map(projectIn);
}

export async function findProject(reader: Reader, name: ProjectName): Promise<Project | null> {
  const record = await projectRecords.get(reader, name);
  return record === null ? null : projectIn(record);
}

/** Returns true if replication may have created the project without marking it as a replica. */
export async function predatesFollowing(reader: Reader, name: ProjectName): Promise<boolean> {
  return (await projectRecords.get(reader, name))?.marksReplicas !== true;
}

export async function findProjectById(reader: Reader, id: number): Promise<Project | null> {
  if (!isSequenceNumber(id)) return null;
  const row = await projectIds.get(reader, id);
  return row && findProject(reader, row.name);
}

/** Returns the names by ID, omitting deleted projects. Accepts at most `readKeysMax` IDs. */
export async function findProjectNames(
  reader: Reader,
  ids: readonly number[],
): Promise<ReadonlyMap<number, ProjectName>> {
  const rows = await projectIds.getMany(reader, ids);
  return new Map(ids.flatMap((id, index) => (rows[index] ? [[id, rows[index].name]] : [])));
}

export interface ProjectPage {
  readonly projects: readonly Project[];
  readonly more: boolean;
}

/** Lists the projects after `after` in lexical order. The limit is 0 to 10,000. */
export async function listProjects(
  reader: Reader,
  page: { readonly after: string | null; readonly limit: number },
): Promise<ProjectPage> {
  const range = underAfter(projectRecords.prefix, page.after);
  const entries = await reader.scan(range, { limit: page.limit + 1 });
  const projects = readableProjects(entries.slice(0, page.limit).map(({ value }) => value));
  return { projects, more: entries.length > page.limit };
}

/** Returns the projects that exist, in the order of `names`. */
export async function findProjects(
  reader: Reader,
  names: readonly ProjectName[],
): Promise<Project[]> {
  const projects: Project[] = [];
  for (let start = 0; start < names.length; start += projectsTogether) {
    const keys = names.slice(start, start + projectsTogether).map(projectRecords.key);
    const values = await reader.getMany(keys);
    projects.push(...readableProjects(values));
  }
  return projects;
}

/**
 * Lists the public and the internal projects in lexical order. With the caller's memberships, this
 * avoids a scan of all projects.
 */
export function listPublicProjects(reader: Reader): Promise<ProjectName[]> {
  return listIds(reader, publicProjects);
}

/** Returns the total count and a page at any offset, in lexical order. */
export async function pageProjects(
  reader: Snapshot,
  page: {
    /** Matches only names that contain this text; null matches all. */
    readonly part: string | null;
    readonly skip: number;
    /** 0 to 10,000. */
    readonly limit: number;
  },
): Promise<{ readonly projects: readonly Project[]; readonly total: number }> {
  const { part, skip, limit } = page;
  const keyPart = { from: projectRecords.prefix.length, bytes: Buffer.from(part ?? "", "utf8") };
  const { total, keys } = await reader.count(projectRecords.range(), { skip, limit, keyPart });
  const values = keys.length === 0 ? [] : await reader.getMany(keys);
  const projects = readableProjects(values);
  return { projects, total };
}

/** Runs in the transaction that creates the project. */
export type OnCreated = (transaction: Transaction, project: Project) => Promise<void>;

/** Returns who can pull. Without anonymous access, a public project is in effect internal. */
export function effectiveVisibility(project: Project, allowsAnonymous: boolean): Visibility {
  if (project.public) return allowsAnonymous ? "public" : "internal";
  return project.internal ? "internal" : "private";
}

/** Makes a project internal or private, in the caller's transaction. */
export async function restrictProject(
  transaction: Transaction,
  outbox: Outbox,
  { name, updatedMs }: Pick<Project, "name" | "updatedMs">,
  isInternal: boolean,
): Promise<void> {
  const record = await projectRecords.get(transaction, name);
  if (record === null) return;
  const { internal: _, ...project } = record;
  const changed = { ...project, updatedMs, public: false, ...(isInternal && { internal: true }) };
  projectRecords.put(transaction, name, changed);
  putIsPublic(transaction, changed);
  outbox.add({ type: "project.updated", project: project.name, public: false });
}

/** Updates the index that `listPublicProjects` reads. */
export function putIsPublic(
  transaction: Transaction,
  { name, public: isPublic, internal }: Pick<Project, "name" | "public" | "internal">,
): void {
  if (isPublic || internal) publicProjects.put(transaction, name, true);
  else publicProjects.delete(transaction, name);
}

export interface ProjectChange {
  readonly name: ProjectName;
  /** Absent fields, and absent keys of `metadata`, are left unchanged. */
  readonly public?: boolean;
  /** Turning on one of `public` and `internal` turns off the other. */
  readonly internal?: boolean;
  readonly routing?: Routing;
  /** A null value removes the key. */
  readonly metadata?: Readonly<Record<string, string | null>>;
  readonly cveAllowlist?: CveAllowlist;
  /** Computes the allowlist from the stored one, in the transaction. */
  readonly editAllowlist?: (stored: CveAllowlist) => CveAllowlist;
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

type ProjectChangeFailure = { readonly code: "project-unknown" } | MirrorExists;

export function changeProject(
  store: Store,
  change: ProjectChange,
): Promise<Result<Project, ProjectChangeFailure | CommitFailure>> {
  return runTransaction<Project, ProjectChangeFailure>(store, (transaction) =>
    changeProjectIn(transaction, change),
  );
}

export async function changeProjectIn(
  transaction: Transaction,
  change: ProjectChange,
): Promise<Result<Project, ProjectChangeFailure>> {
  const { name, actor, nowMs } = change;
  const record = await projectRecords.get(transaction, name);
  if (record === null) return err({ code: "project-unknown" as const });
  const changed = {
    ...record,
    ...change.routing,
    public: !change.internal && (change.public ?? record.public),
    metadata: changedMetadata(record.metadata, change.metadata ?? {}),
    cveAllowlist: change.cveAllowlist
      ? replacedAllowlist(record.cveAllowlist, change.cveAllowlist)
      : (change.editAllowlist?.(record.cveAllowlist) ?? record.cveAllowlist),
  };
  if (!changed.public && (change.internal ?? record.internal)) changed.internal = true;
  else delete changed.internal;
  if (isDeepStrictEqual(changed, record)) return ok(projectIn(record));
  const taken = await moveMirror(transaction, changed, record.mirrorHost);
  if (taken !== null) return err(taken);
  await reserveRemovedMembers(transaction, record, changed);
  if (!convertsPushes(changed)) delete changed.lazyPullSinceMs;
  else if (!convertsPushes(record)) changed.lazyPullSinceMs = nowMs;
  if (!record.public && (changed.public || (changed.internal && !record.internal)))
    changed.openedMs = Math.max(nowMs, (record.openedMs ?? 0) + 1);
  projectRecords.put(transaction, name, { ...changed, updatedMs: nowMs });
  if (changed.public !== record.public || changed.internal !== record.internal)
    putIsPublic(transaction, changed);
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "project.updated", project: name, public: changed.public });
  auditPolicyChange(outbox, record, changed);
  auditRouting(outbox, record, changed);
  return ok({ ...projectIn(changed), updatedMs: nowMs });
}

const convertsPushes = ({ metadata }: Project): boolean =>
  projectSetting(metadata, "lazy_pull") === "estargz";

/** Keeps the names of a local member from going to an upstream when it leaves a virtual project. */
async function reserveRemovedMembers(
  transaction: Transaction,
  before: Routing,
  after: Project,
): Promise<void> {
  for (const { id, name } of before.virtualOf ?? []) {
    if (after.virtualOf?.some((member) => member.id === id)) continue;
    const member = await findProjectById(transaction, id);
    // The deletion of a proxy cache does not reserve its name.
    const isLocal = member ? member.registryId === undefined : await isReserved(transaction, name);
    if (isLocal) reserveMember(transaction, after.name, member?.name ?? name);
  }
}

export function auditRouting(outbox: Outbox, before: Routing, after: Project): void {
  const [from, to] = [before, after].map(({ mirrorHost = "off", virtualOf }) =>
    virtualOf ? `virtual_members=${virtualOf.map(({ name }) => name)}` : `mirror=${mirrorHost}`,
  );
  if (from === to) return;
  const project = after.name;
  outbox.add({
    type: "managed",
    resource: "project",
    operation: "update",
    name: `${project}: ${to}`,
    project,
  });
}

/** Changes metadata that another feature owns, in that feature's transaction. */
export async function putProjectMetadata(
  transaction: Transaction,
  name: ProjectName,
  change: Readonly<Record<string, string | null>>,
): Promise<void> {
  const record = await projectRecords.get(transaction, name);
  if (record === null) return;
  projectRecords.put(transaction, name, {
    ...record,
    metadata: changedMetadata(record.metadata, change),
  });
}

export function changedMetadata(
  before: ProjectMetadata,
  change: Readonly<Record<string, string | null>>,
): ProjectMetadata {
  const entries = Object.entries({ ...before, ...change });
  const kept = entries.filter((entry): entry is [string, string] => entry[1] !== null);
  return withPolicyDefaults(Object.fromEntries(kept));
}

export async function* allProjects(reader: Reader): AsyncGenerator<Project> {
  for (let after: string | null = null; ;) {
    const { projects, more } = await listProjects(reader, { after, limit: projectsTogether });
    yield* projects;
    if (!more) return;
    after = projects.at(-1)?.name ?? null;
  }
}
