// Tag immutability rules. Each project has one record, which a push reads together with the
// project.
//
// A transaction that moves or deletes a tag reads the rules without locking them, so that pushes do
// not queue on them. A rule therefore applies to transactions that start after it was created. A
// push that was already in progress is ordered before it.

import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import {
  type Attempt,
  allTagsRule,
  type CommitFailure,
  createOutbox,
  findProject,
  type ImmutableRule,
  idSequences,
  json,
  lineUpForNumber,
  nextNumber,
  oneSnapshot,
  type ProjectName,
  policyMinimums,
  project as projectKey,
  projectOf,
  projectRecords,
  runTransaction,
  scanPages,
  table,
  takeId,
} from "../../base/index.ts";
import { tagRecords } from "../manifests/manifest-records.ts";
import { subjectOfTag } from "../tags/accessory-tags.ts";
import { manifestTags } from "../tags/tag-times.ts";
import { immutableRulesMax, rulesFor } from "./immutability.core.ts";

interface Rules {
  readonly rules: readonly (ImmutableRule & {
    /**
     * The start timestamp of the creating transaction, by which a retry recognizes its own rule.
     */
    readonly birthTs: string;
  })[];
}

export const immutableRules = table<ProjectName, Rules>({
  prefix: "SI",
  key: projectKey,
  value: json(2),
  name: "the immutability rules of project",
  async repair({ transaction }, project) {
    if (!(await projectRecords.has(transaction, project))) return null;
    const id = await nextNumber(transaction, ruleSequence);
    return { rules: [{ ...allTagsRule, id, birthTs: String(transaction.startTs) }] };
  },
  deletedWith: { project: (transaction, { name }) => putRules(transaction, name, { rules: [] }) },
});

async function readRules(reader: Reader, project: ProjectName): Promise<Rules> {
  return (await immutableRules.get(reader, project)) ?? { rules: [] };
}

function decodeRules(value: Uint8Array | null): Rules {
  return value === null ? { rules: [] } : immutableRules.decode(value);
}

/** Returns the rules in order of creation. */
export async function listImmutableRules(
  reader: Reader,
  project: ProjectName,
): Promise<ImmutableRule[]> {
  const { rules } = await readRules(reader, project);
  return rules.map(({ birthTs: _, ...rule }) => rule);
}

/** The immutable tags of a repository, whether or not they exist yet. */
export interface ImmutableTags {
  /** True if no rule applies to the repository. */
  readonly isEmpty: boolean;
  has(tag: Tag): boolean;
}

/**
 * Combines the project's rules with the minimums. Those leave out the tags that have to move: the tags
 * of a proxy cache, and those that attach signatures. `stored` has both records, if already read.
 */
export async function readImmutableTags(
  reader: Reader,
  repository: RepositoryName,
  stored?: readonly (Uint8Array | null)[],
): Promise<ImmutableTags> {
  const project = projectOf(repository);
  if (project === null) return { isEmpty: true, has: () => false };
  const [value = null, system = null] =
    stored ?? (await reader.getMany([immutableRules.key(project), policyMinimums.key(null)]));
  const rules = [...rulesFor(decodeRules(value).rules, repository)];
  const minimums = rulesFor(
    system === null ? [] : policyMinimums.decode(system).immutability,
    repository,
  );
  if (minimums.length > 0 && (await findProject(reader, project))?.registryId === undefined) {
    rules.push((tag) => subjectOfTag(tag) === null && minimums.some((selects) => selects(tag)));
  }
  return { isEmpty: rules.length === 0, has: (tag) => rules.some((selects) => selects(tag)) };
}

/** The error for an attempt to move or delete an immutable tag. */
export interface TagImmutable {
  readonly code: "tag-immutable";
  readonly tag: Tag;
}

const tagsPage = 10_000;

/** Returns the first immutable tag of the manifest, or of the repository if `digest` is null. */
export async function findImmutable(
  reader: Reader,
  of: { readonly repository: RepositoryName; readonly digest: Digest | null },
  immutable: ImmutableTags,
): Promise<TagImmutable | null> {
  if (immutable.isEmpty) return null;
  const { repository, digest } = of;
  const range =
    digest === null ? tagRecords.range({ repository }) : manifestTags.range({ repository, digest });
  const { idOf } = digest === null ? tagRecords : manifestTags;
  for await (const page of scanPages(oneSnapshot(reader), range, {
    limit: tagsPage,
    keysOnly: true,
  })) {
    for (const { key } of page) {
      const { tag } = idOf(key);
      if (immutable.has(tag)) return { code: "tag-immutable", tag };
    }
  }
  return null;
}

interface By {
  readonly project: ProjectName;
  readonly actor: string;
  /** Milliseconds since the epoch. */
  readonly nowMs: number;
}

export type ImmutableRuleFailure =
  | { readonly code: "project-unknown" }
  | { readonly code: "rule-unknown" }
  | { readonly code: "rule-exists" }
  /** The project already has `immutableRulesMax` rules. */
  | { readonly code: "rules-too-many" };

const ruleSequence = idSequences["immutability rule"];

/** Returns the id of the new rule. */
export function createImmutableRule(
  store: Store,
  what: By & { readonly rule: Omit<ImmutableRule, "id"> },
): Promise<Result<number, ImmutableRuleFailure | CommitFailure>> {
  return runTransaction<number, ImmutableRuleFailure>(store, async (transaction, attempt) => {
    await lineUpForNumber(transaction, ruleSequence, attempt);
    const keys = [projectRecords.key(what.project), immutableRules.key(what.project)];
    const [project = null, value = null] = await transaction.getMany(keys);
    if (project === null) return err({ code: "project-unknown" });
    const { rules } = decodeRules(value);
    const own = rules.find(({ birthTs }) => attempt.isOurs(BigInt(birthTs)));
    if (own !== undefined) return ok(own.id);
    if (rules.some((rule) => isSameRule(rule, what.rule))) return err({ code: "rule-exists" });
    if (rules.length >= immutableRulesMax) return err({ code: "rules-too-many" });
    // Conflicts with a concurrent deletion of the project, which would miss the new rule.
    await transaction.lock([projectRecords.key(what.project)]);
    const id = await takeId(transaction, "immutability rule", { ...what, name: nameOf(what.rule) });
    const rule = { ...what.rule, id, birthTs: String(transaction.startTs) };
    putRules(transaction, what.project, { rules: [...rules, rule] });
    addEvent(transaction, what, { operation: "create", id });
    return ok(id);
  });
}

/** Called in the transaction that creates the project. */
export async function putFirstRules(
  transaction: Transaction,
  by: By,
  given: readonly ImmutableRule[],
): Promise<void> {
  const rules: Rules["rules"][number][] = [];
  for (const rule of given) {
    const id = await nextNumber(transaction, ruleSequence);
    rules.push({ ...rule, id, birthTs: String(transaction.startTs) });
    addEvent(transaction, by, { operation: "create", id });
  }
  putRules(transaction, by.project, { rules });
}

/** Returns the name under which an import reserves the rule's ID. */
function nameOf({ repositories, tags }: Omit<ImmutableRule, "id">): string {
  return [repositories, tags]
    .map(({ pattern, excludes }) => (excludes ? "!" : "") + pattern)
    .join(":");
}

function isSameRule(a: Omit<ImmutableRule, "id">, b: Omit<ImmutableRule, "id">): boolean {
  const isSame = (side: "tags" | "repositories") =>
    a[side].pattern === b[side].pattern && a[side].excludes === b[side].excludes;
  return a.disabled === b.disabled && isSame("tags") && isSame("repositories");
}

export function changeImmutableRule(
  store: Store,
  what: By & { readonly rule: ImmutableRule },
): Promise<Result<null, ImmutableRuleFailure | CommitFailure>> {
  const { id } = what.rule;
  return runTransaction<null, ImmutableRuleFailure>(store, async (transaction) => {
    const { rules } = await readRules(transaction, what.project);
    if (!rules.some((rule) => rule.id === id)) return err({ code: "rule-unknown" });
    const changed = rules.map((rule) => (rule.id === id ? { ...rule, ...what.rule } : rule));
    putRules(transaction, what.project, { rules: changed });
    addEvent(transaction, what, { operation: "update", id });
    return ok(null);
  });
}

export function deleteImmutableRule(
  store: Store,
  what: By & { readonly id: number },
): Promise<Result<null, ImmutableRuleFailure | CommitFailure>> {
  return runTransaction<null, ImmutableRuleFailure>(store, (transaction, attempt) =>
    removeRule(transaction, what, attempt),
  );
}

async function removeRule(
  transaction: Transaction,
  what: By & { readonly id: number },
  attempt: Attempt,
): Promise<Result<null, ImmutableRuleFailure>> {
  const { rules } = await readRules(transaction, what.project);
  const left = rules.filter(({ id }) => id !== what.id);
  if (left.length === rules.length) {
    return attempt.mayBeDone ? ok(null) : err({ code: "rule-unknown" });
  }
  putRules(transaction, what.project, { rules: left });
  addEvent(transaction, what, { operation: "delete", id: what.id });
  return ok(null);
}

function putRules(transaction: Transaction, project: ProjectName, record: Rules): void {
  if (record.rules.length === 0) immutableRules.delete(transaction, project);
  else immutableRules.put(transaction, project, record);
}

function addEvent(
  transaction: Transaction,
  { project, actor, nowMs }: By,
  what: { readonly operation: "create" | "update" | "delete"; readonly id: number },
): void {
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  const { operation, id } = what;
  const name = String(id);
  outbox.add({ type: "managed", resource: "immutable-tag", operation, name, project });
}
