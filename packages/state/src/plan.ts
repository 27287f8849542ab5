// Computes the changes that give a server the configuration of a document. It is pure.

import { differenceOf } from "./difference.ts";
import { type Document, documentField, type Project, type Settings } from "./document/document.ts";
import { isMapping, type Path, type Problem } from "./document/field.ts";
import { maskedText } from "./document/secret.ts";
import { type Entry, type Note, omit, ownValue, slotsOf, subjectOf, valueAt } from "./entries.ts";
import { isInProject } from "./inventory.ts";
import { kinds } from "./kinds/index.ts";
import type { Facts, Kind, Planning } from "./kinds/kind.ts";
import { project } from "./kinds/projects.ts";
import { defaultScanner } from "./kinds/scanners.ts";
import { readOnlyMode, settings } from "./kinds/settings.ts";
import { minimums } from "./kinds/system-policies.ts";

export interface Change {
  readonly action: "create" | "update" | "delete";
  /** The kind and the name identify the object. */
  readonly kind: string;
  readonly name: string;
  readonly keys: readonly string[];
  readonly project?: string | undefined;
  readonly fields: readonly string[];
  readonly before?: unknown;
  readonly after?: unknown;
  /** How the change exposes images to deletion. */
  readonly warning?: string | undefined;
  /** Another effect of the change that its author may not expect. */
  readonly notice?: string | undefined;
}

export interface Plan {
  /** In the order in which to apply them. */
  readonly changes: Change[];
  /** An object with a problem has no change, and neither has what depends on its creation. */
  readonly problems: (Problem & Note)[];
  readonly notes: Note[];
  /** The objects that pruning would delete or change further. */
  readonly unlisted: string[];
}

export interface PlanOptions {
  /** Removes what the document does not list, within the top-level sections that it has. */
  readonly prune?: boolean | undefined;
  readonly rotateSecrets?: boolean | undefined;
  /** Refuses metadata below the minimums. An import leaves that to the server, setting by setting. */
  readonly checksMinimums?: boolean;
  readonly facts?: Facts;
}

/** A plan in progress. The maps and sets hold subjects. */
interface Draft extends Plan {
  readonly options: PlanOptions;
  /** The document without its defaults. */
  readonly compact: Document;
  readonly stored: ReadonlyMap<string, Entry>;
  /** The names of the projects that have images. */
  readonly withImages: ReadonlySet<string>;
  readonly listed: Set<string>;
  /** The objects that exist after the changes so far. */
  readonly values: Map<string, unknown>;
  /** The objects that must stay, each with one that refers to it. */
  readonly usedBy: Map<string, string>;
  /** Each kind and parent under which an object has a problem. */
  readonly faulty: Set<string>;
}

export function planChanges(current: Document, desired: Document, options: PlanOptions = {}): Plan {
  const invalid: Problem[] = [];
  const written = documentField.parse(desired, [], { problems: invalid, omitsDefaults: false });
  const stored = slotsOf(compacted(current));
  const draft: Draft = {
    changes: [],
    problems: [],
    notes: [],
    unlisted: [],
    options,
    compact: compacted(desired),
    stored: new Map(stored.map((entry) => [entry.subject, entry])),
    withImages: new Set(options.facts?.projectsWithImages),
    listed: new Set(),
    values: new Map(stored.map(({ subject, value }) => [subject, value])),
    usedBy: new Map(),
    faulty: new Set(),
  };
  const isManaged = ({ path }: Entry) => valueAt(written, path.slice(0, 1)) !== undefined;
  const slots = slotsOf(written).filter(isManaged);
  const faults = groupByEntry(draft, slots, invalid);
  for (const entry of inOrder(slots)) planEntry(draft, entry, faults.get(entry) ?? []);
  planRemovals(draft, stored, isManaged);
  checkUniqueFields(draft, slots);
  if (current.project_minimums?.metadata === undefined) setMinimumsLast(draft);
  orderAroundReadOnlyMode(draft, current.settings?.read_only === true);
  const { changes, problems, notes, unlisted } = draft;
  return { changes, problems, notes, unlisted };
}

const compacted = (document: Document) =>
  documentField.parse(document, [], { problems: [], omitsDefaults: true });

const rankOf = ({ kind, value }: Entry) => (isMapping(value) && kind.rank?.(value)) || 0;

function append<Key, Item>(lists: Map<Key, Item[]>, key: Key, item: Item): void {
  if (!lists.get(key)?.push(item)) lists.set(key, [item]);
}

function inOrder(entries: readonly Entry[]): Entry[] {
  const byKind = new Map<Kind, Entry[]>();
  for (const entry of entries) append(byKind, entry.kind, entry);
  return kinds.flatMap((kind) => byKind.get(kind)?.sort((a, b) => rankOf(a) - rankOf(b)) ?? []);
}

/** Gives each problem to the innermost object that contains it, with a path from that object. */
function groupByEntry(draft: Draft, entries: readonly Entry[], problems: readonly Problem[]) {
  const groups = new Map<Entry, Problem[]>();
  const byPath = new Map(
    problems.length === 0 ? [] : entries.map((each) => [each.path.join("\n"), each]),
  );
  for (const { path, message } of problems) {
    const entry = path
      .map((_, at) => byPath.get(path.slice(0, at + 1).join("\n")))
      .findLast(Boolean);
    const rest = path.slice(entry?.path.length);
    const problem = {
      path: rest,
      message: rest.length === 0 ? message : `${rest.join(".")}: ${message}`,
    };
    if (entry === undefined) draft.problems.push({ subject: "document", ...problem });
    else append(groups, entry, problem);
  }
  return groups;
}

function report(
  draft: Draft,
  { kind, keys, subject, path }: Entry,
  message: string,
  at: Path = [],
): void {
  draft.problems.push({ subject, path: [...path, ...at], message });
  draft.faulty.add(subjectOf(kind, keys.slice(0, -1)));
}

function planningOf(
  { options, values, stored, withImages }: Draft,
  { kind, keys, subject }: Entry,
): Planning<unknown> {
  const hasMinimums =
    options.checksMinimums && stored.get(minimums.metadata.name)?.value !== undefined;
  const planning = {
    key: keys.at(-1) ?? "",
    before: stored.get(subject)?.value,
    project: isInProject(kind.parent)
      ? (values.get(subjectOf(project, keys.slice(0, 1))) as Project)
      : undefined,
    settings: (values.get(settings.name) ?? {}) as Settings,
    defaultScanner: values.get(defaultScanner.name) as string | undefined,
    minimums: hasMinimums ? (values.get(minimums.metadata.name) as Project["metadata"]) : undefined,
    facts: options.facts ?? { caller: null, projectsWithImages: [] },
    hasImages: (name?: string) => (name === undefined ? withImages.size > 0 : withImages.has(name)),
    prune: options.prune === true,
  };
  return stored.has(subject)
    ? { ...planning, before: planning.before ?? kind.implied?.(planning) }
    : planning;
}

function changeOf(
  { kind, name, keys }: Entry,
  before: unknown,
  after: unknown,
  fields: readonly string[],
): Change {
  const action = before === undefined ? "create" : after === undefined ? "delete" : "update";
  const warning = before === undefined ? undefined : (kind.warn?.(before, after) ?? undefined);
  return {
    action,
    kind: kind.name,
    name,
    keys,
    project: isInProject(kind) ? keys[0] : undefined,
    fields,
    before,
    after,
    warning,
  };
}

/** Returns the value that the object must get. The fields in `invalid` keep their stored values. */
function wantedOf(
  draft: Draft,
  entry: Entry,
  planning: Planning<unknown>,
  invalid: readonly unknown[],
): unknown {
  const { kind, value: written } = entry;
  const { before, prune } = planning;
  if (written === undefined) return prune ? (kind.reset ?? kind.implied)?.(planning) : before;
  if (!isMapping(written)) return written;
  let wanted = omit(ownValue(kind, valueAt(draft.compact, entry.path) ?? {}), invalid) as object;
  if (kind.hasSeparateFields) {
    const replaced = Object.keys(prune ? (before ?? {}) : written).filter(
      (name) => !invalid.includes(name),
    );
    wanted = { ...(omit(before, replaced) as object), ...wanted };
  }
  return kind.merge?.(wanted, planning) ?? wanted;
}

function planEntry(draft: Draft, entry: Entry, faults: readonly Problem[]): void {
  const { kind, subject } = entry;
  if (entry.value === undefined && !draft.stored.has(subject)) return;
  const planning = planningOf(draft, entry);
  const { before } = planning;
  if (entry.value === undefined && (before === undefined || kind.implied === undefined)) return;
  const isRepeated = draft.listed.has(subject);
  draft.listed.add(subject);
  if (isRepeated || planning.key === kind.builtIn) {
    report(
      draft,
      entry,
      isRepeated ? "it is listed twice" : "it is built in, and cannot be listed",
    );
    return;
  }
  // A stored value that today's rules would refuse is no problem while it stays as it is.
  const isSame =
    faults.length > 0 &&
    maskedText(before) === maskedText(ownValue(kind, valueAt(draft.compact, entry.path)));
  if (!isSame) for (const { message, path } of faults) report(draft, entry, message, path);
  if (faults.length > 0 && !kind.hasSeparateFields) return;

  const invalid = faults.map(({ path }) => path[0]);
  const wanted = wantedOf(draft, entry, planning, invalid);
  if (before !== undefined && !planning.prune) {
    const pruned = wantedOf(draft, entry, { ...planning, prune: true }, invalid);
    if (maskedText(wanted) !== maskedText(pruned)) draft.unlisted.push(subject);
  }
  const problemsBefore = draft.problems.length;
  const obstacle = resolveDependencies(draft, entry, wanted, planning);
  const { after, isChanged, fields, missing, unrotated } = differenceOf(
    kind,
    before,
    wanted,
    draft.options.rotateSecrets === true,
  );
  for (const { message } of unrotated)
    draft.notes.push({ subject, message: `not rotated: ${message}` });
  if (!isChanged) return;

  for (const { message, path } of missing) report(draft, entry, message, path);
  const refusal = missing.length > 0 ? null : kind.check?.(after, planning);
  if (typeof refusal === "string") report(draft, entry, refusal);
  else if (refusal) report(draft, entry, refusal.message, refusal.at);
  if (draft.problems.length > problemsBefore) return;
  const reason = obstacle ?? (before === undefined ? kind.postpone?.(after, planning) : null);
  if (reason) {
    draft.notes.push({ subject, message: `skipped: ${reason}` });
    return;
  }
  draft.values.set(subject, after);
  const notice = entry.kind.notice?.(after, planning);
  draft.changes.push({ ...changeOf(entry, before, after, fields), notice });
}

/** Reports dangling references. Returns why the object must wait for another one, or null. */
function resolveDependencies(
  draft: Draft,
  entry: Entry,
  value: unknown,
  planning: Planning<unknown>,
): string | null {
  const { kind, parent } = entry;
  const needed = parent === undefined ? [] : [parent.subject];
  for (const reference of kind.references?.(value, planning) ?? []) {
    const target = subjectOf(reference.kind, [reference.key]);
    draft.usedBy.set(target, entry.subject);
    if (reference.key === reference.kind.builtIn) continue;
    if (draft.listed.has(target) || draft.values.has(target)) needed.push(target);
    else if (!reference.mayBeAbsent)
      report(
        draft,
        entry,
        `${target} is neither in the document nor on the server${reference.hint ?? ""}`,
        reference.at,
      );
  }
  if (kind.guardedBy && draft.faulty.has(subjectOf(kind.guardedBy, parent?.keys ?? []))) {
    return `the project's ${kind.guardedBy.name}s are incomplete`;
  }
  const absent = needed.find((subject) => !draft.values.has(subject));
  return absent === undefined ? null : `it needs ${absent}`;
}

function planRemovals(
  draft: Draft,
  stored: readonly Entry[],
  isManaged: (entry: Entry) => boolean,
): void {
  // The unlisted objects, each under the outermost unlisted one, with which it stays or goes.
  const families = new Map<Entry, Entry[]>();
  for (const entry of stored) {
    if (entry.value === undefined || draft.listed.has(entry.subject)) continue;
    let root = entry;
    while (root.parent !== undefined && !draft.listed.has(root.parent.subject)) root = root.parent;
    append(families, root, entry);
  }
  for (const entry of inOrder([...families.keys()]).reverse()) {
    const { kind, subject, value } = entry;
    // A rule that protects images stays if its replacement may be the one that has a problem.
    if (kind.warn && draft.faulty.has(subjectOf(kind, entry.keys.slice(0, -1)))) continue;
    const alias = kind.referredToAs && subjectOf(kind.referredToAs, entry.keys.slice(-1));
    const user = draft.usedBy.get(alias ?? subject);
    const reason = kind.keep?.(value, planningOf(draft, entry)) ?? (user && `${user} refers to it`);
    if (isManaged(entry) && !reason) {
      if (draft.options.prune) draft.changes.push(changeOf(entry, value, undefined, []));
      else draft.unlisted.push(subject);
      continue;
    }
    if (isManaged(entry) && draft.options.prune)
      draft.notes.push({ subject, message: `not deleted: ${reason}` });
    for (const kept of families.get(entry) ?? []) {
      for (const target of kept.kind.references?.(kept.value, planningOf(draft, kept)) ?? []) {
        if (!target.kind.cascades)
          draft.usedBy.set(subjectOf(target.kind, [target.key]), kept.subject);
      }
    }
  }
}

/** Deletions come last, so an object that the plan deletes still holds its unique values. */
function checkUniqueFields(draft: Draft, entries: readonly Entry[]): void {
  const holders = new Map<string, string>();
  const unlisted = [...draft.stored.values()].filter(({ subject }) => !draft.listed.has(subject));
  const claims = [...unlisted, ...entries].flatMap((entry) =>
    (entry.kind.unique ?? []).flatMap((name) => {
      const value = valueAt(entry.value, [name]);
      const isNew = value !== valueAt(draft.stored.get(entry.subject)?.value, [name]);
      return value ? { entry, name, value, isNew } : [];
    }),
  );
  for (const { entry, name, value, isNew } of claims.sort((a, b) => +a.isNew - +b.isNew)) {
    const claim = `${entry.kind.name} ${name} ${value}`.toLowerCase();
    const holder = holders.get(claim) ?? entry.subject;
    if (isNew && holder !== entry.subject)
      report(draft, entry, `${holder} also has ${name}: ${value}`, [name]);
    holders.set(claim, holder);
  }
}

/** An export may have projects that are weaker than its minimums, which a new server must accept. */
function setMinimumsLast({ changes }: Draft): void {
  const index = changes.findIndex(({ kind }) => kind === minimums.metadata.name);
  if (index >= 0) changes.push(...changes.splice(index, 1));
}

/** Read-only mode blocks every change but those of settings, so it is turned on last. */
function orderAroundReadOnlyMode({ changes, problems }: Draft, isOn: boolean): void {
  const index = changes.findIndex(({ kind }) => kind === readOnlyMode.name);
  if (!isOn && index >= 0) changes.push(...changes.splice(index, 1));
  if (isOn && index < 0 && changes.some(({ kind }) => kind !== settings.name)) {
    const message = "the registry accepts no changes; set settings.read_only to false";
    problems.push({ subject: readOnlyMode.name, path: ["settings", "read_only"], message });
  }
}
