// What export, plan and apply need to know about one kind of object.

import type { Result } from "@sampan/env";
import type { BodyOf, Endpoint, ReplyOf } from "@sampan/registry/api";
import { type Api, callPath, isForbidden, lineOf, type Parts } from "../api.ts";
import type { Document, Project, Settings } from "../document/document.ts";
import type { Path } from "../document/field.ts";

/** What a plan needs to know about a server, beyond its configuration. */
export interface Facts {
  /** The user who is logged in, if any. */
  readonly caller: string | null;
  readonly projectsWithImages: readonly string[];
  /** The server would ignore a repository limit, and so give the whole project. */
  readonly ignoresLimits?: boolean;
  /** Absent for a system administrator. */
  readonly rights?: Rights | undefined;
}

export interface Rights {
  readonly isRobot: boolean;
  readonly system: ReadonlySet<string>;
  /** For each project that the caller sees, the permissions that hold for all its repositories. */
  readonly projects: ReadonlyMap<string, ReadonlySet<string>>;
  readonly inNewProject: ReadonlySet<string>;
  /** The projects that the caller sees only because they are public. */
  readonly foreign: ReadonlySet<string>;
  /** The projects of the document that exist, but that the caller does not see. */
  readonly hidden: ReadonlySet<string>;
  /** Each kind, with its parent's name, whose objects the caller cannot read. */
  readonly unread: ReadonlySet<string>;
}

/** An object on a server. */
export interface Stored<T = unknown> {
  readonly id: number | string;
  readonly value: T;
}

/** The system, a project or a robot on a server. */
export interface Scope {
  readonly api: Api;
  /** False for a system administrator. */
  readonly isRestricted: boolean;
  /** The name of the enclosing project, or null. */
  readonly project: string | null;
  /** The id of the parent object. */
  readonly ownerId: number | string;
  /** Returns the objects of a top-level kind. */
  all<T>(kind: Kind<T>): Promise<readonly Stored<T>[]>;
  /** Throws `Refusal` if the top-level object does not exist. */
  idOf(kind: Kind, key: string): Promise<number | string>;
  /** Sends a GET once for all kinds. */
  cached<E extends Endpoint>(endpoint: E, ...parts: Parts<E>): Promise<ReplyOf<E>>;
  /** Reports what the document cannot express. */
  note(key: string, message: string): void;
  /** Reports an object that the document cannot express at all. */
  leaveOut(key: string, reason: string): void;
}

export interface Planning<T> {
  readonly key: string;
  readonly before: T | undefined;
  /** These three are as the plan leaves them. */
  readonly project: Project | undefined;
  readonly settings: Settings;
  readonly defaultScanner: string | undefined;
  readonly settingsBefore: Settings;
  /** The minimums that are in force when a project is changed. */
  readonly minimums?: Project["metadata"];
  readonly facts: Facts;
  readonly prune: boolean;
  /** The caller is a system administrator, and the only project is the unused `library`. */
  readonly isNewRegistry: boolean;
  /** Without a name, returns true if any project has images. */
  hasImages(project?: string): boolean;
  /** Returns true if the server has the project before the plan runs. */
  hasProject?(name: string): boolean;
  /** Returns true if the top-level object is disabled both before and after the plan. */
  staysDisabled?(kind: Kind, key: string): boolean;
}

export interface Update<T> {
  readonly id: number | string;
  readonly key: string;
  readonly after: T;
  readonly fields: readonly string[];
}

export interface Reference {
  readonly kind: Kind;
  readonly key: string;
  readonly mayBeAbsent?: boolean;
  /** Appended to the message if the object does not exist. */
  readonly hint?: string;
  /** Where the name stands in the referring object. */
  readonly at: readonly string[];
}

/** An item of a list in a listed object, with the item on the server that it replaces. */
export interface Part {
  readonly at: Path;
  readonly stored: unknown;
  readonly safeguards: readonly string[];
}

export interface Kind<T = unknown> {
  readonly name: string;
  readonly parent?: Kind;
  /** Its place in the parent object, or in the document. */
  readonly at: readonly string[];
  /** Identifies an item of a list. A kind without it has at most one object per parent. */
  key?(value: T, document: Document): string;
  /** The key of an object that every server has, and that a document can only refer to. */
  readonly builtIn?: string;
  /** Each field counts as an object: it stays if it is omitted, unless the plan prunes. */
  readonly hasSeparateFields?: boolean;
  /** The field of a secret that is only set at creation and rotation, because its owner may change it. */
  readonly initialSecret?: string;
  /** For each secret, the fields whose change makes the server forget it. */
  readonly secretBindings?: Readonly<Record<string, readonly string[]>>;
  /** The fields in which no two objects can have the same value. */
  readonly unique?: readonly string[];
  /** The server removes the references to such an object when it is deleted. */
  readonly cascades?: boolean;
  /** A reference to an object of that kind also means those of this kind with the same key. */
  readonly referredToAs?: Kind;
  /** If a change of that kind fails in a project, no change of this kind is made there. */
  readonly guardedBy?: Kind;

  /** Objects of this kind are changed in ascending rank, and deleted in descending rank. */
  rank?(value: T): number;
  /** For an object that always exists: its value if an export omits it. */
  implied?(planning: Planning<T>): T;
  /** The value to which pruning resets it, if that differs from the implied one. */
  reset?(planning: Planning<T>): T;
  /** Returns the fields whose default protects less. If omitted, they stay unless the plan prunes. */
  safeguards?(listed: T): readonly string[];
  /** Returns the items that have safeguards of their own. */
  parts?(listed: T, stored: T): readonly Part[];
  /** Returns the value to store, if that is not simply the one in the document. */
  merge?(wanted: T, planning: Planning<T>): T;
  references?(value: T, planning: Planning<T>): readonly Reference[];
  /** Returns why the server would refuse the value, or null. */
  check?(value: T, planning: Planning<T>): string | { at: Path; message: string } | null;
  /** Returns why the object cannot be created yet, or null. */
  postpone?(value: T, planning: Planning<T>): string | null;
  /** Returns why pruning must leave the object, or null. */
  keep?(value: T, planning: Planning<T>): string | null;
  /** Returns an effect of saving the object that its author may not expect. */
  notice?(value: T, planning: Planning<T>): string | undefined;
  /** Returns how the change weakens the protection of images, or null. A deletion has no `after`. */
  warn?(before: T, after: T | undefined): string | null;

  read(scope: Scope): Promise<Stored<T>[]>;
  /** Reads one new object, so that the list is not read again. After null, it is. */
  readOne?(scope: Scope, key: string): Promise<Stored<T> | null>;
  /** Also replaces the object, if the kind has no `update`. */
  create(scope: Scope, value: T, key: string): Promise<unknown>;
  update?(scope: Scope, update: Update<T>): Promise<unknown>;
  remove?(scope: Scope, id: number | string, key: string): Promise<unknown>;
}

/** A change cannot be made, though the server works. */
export class Refusal extends Error {
  override readonly name = "Refusal";
}

export const limitsIgnored = "this server cannot limit access to repositories";

/** Like `scope.all`, but returns null if a restricted caller cannot read the objects. */
export async function allIfAllowed<T>(
  scope: Scope,
  kind: Kind<T>,
): Promise<readonly Stored<T>[] | null> {
  try {
    return await scope.all(kind);
  } catch (error) {
    if (scope.isRestricted && isForbidden(error)) return null;
    throw error;
  }
}

export const byName = ({ name }: { readonly name: string }) => name;

/**
 * Returns for each listed item the stored one that it replaces, if any. Each stored item is used once,
 * and a match by an earlier identity goes first.
 */
export function counterpartsOf<T>(
  listed: readonly T[],
  stored: readonly T[],
  identities: readonly ((item: T) => unknown)[],
): (T | undefined)[] {
  const left = [...stored];
  const found: (T | undefined)[] = [];
  for (const identityOf of identities) {
    for (const [index, item] of listed.entries()) {
      if (found[index] !== undefined) continue;
      const at = left.findIndex((each) => identityOf(each) === identityOf(item));
      found[index] = at < 0 ? undefined : left.splice(at, 1)[0];
    }
  }
  return found;
}

export const errorOf = (result: Result<unknown, string>) => (result.ok ? null : result.error);

/** The parameter of the enclosing project's routes. */
export const projectParams = ({ project }: Scope) => ({ project: project ?? "" });

/** The start of the routes that both the system and a project have. */
export const baseOf = ({ project }: Scope) => (project === null ? "/system" : "/projects/:project");

type Creation = Extract<Endpoint, `POST ${string}`>;
/** The route that replaces an item of the collection. */
type Replacement<E> = E extends `POST ${infer Path}`
  ? Extract<Endpoint, `PUT ${Path}/:${string}`>
  : never;
type ItemBody<E extends Creation> = BodyOf<E> & BodyOf<Replacement<E>>;

/** The writes of a collection that takes the same body in POST and PUT. */
export function collection<T, E extends Creation>(
  creation: E | ((scope: Scope) => E),
  bodyOf: (value: T, scope: Scope) => NoInfer<ItemBody<E> | Promise<ItemBody<E>>>,
  addressedBy?: "id" | "key",
): Required<Pick<Kind<T>, "create" | "update" | "remove">>;
export function collection<T>(
  creation: Creation | ((scope: Scope) => Creation),
  bodyOf: (value: T, scope: Scope) => unknown,
  addressedBy: "id" | "key" = "id",
): Required<Pick<Kind<T>, "create" | "update" | "remove">> {
  const pathOf = (scope: Scope) =>
    lineOf(typeof creation === "string" ? creation : creation(scope), {
      params: projectParams(scope),
    }).path;
  const itemPath = (scope: Scope, id: number | string, key: string) =>
    `${pathOf(scope)}/${encodeURIComponent(addressedBy === "id" ? id : key)}`;
  return {
    create: async (scope, value) =>
      callPath(scope.api, "POST", pathOf(scope), await bodyOf(value, scope)),
    update: async (scope, { id, key, after }) =>
      callPath(
        scope.api,
        "PUT",
        itemPath(scope, id, key),
        Object.assign({ id }, await bodyOf(after, scope)),
      ),
    remove: (scope, id, key) => callPath(scope.api, "DELETE", itemPath(scope, id, key)),
  };
}
