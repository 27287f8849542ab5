// Reads the configuration of a Sampan or a Harbor as a document.

import { isObject } from "@sampan/env/parse";
import {
  type Api,
  ApiError,
  isForbidden,
  list,
  mapConcurrently,
  send,
  usualRequestsMax,
  withRequestLimit,
} from "./api.ts";
import { type Document, documentField } from "./document/document.ts";
import { type Note, subjectOf } from "./entries.ts";
import {
  createInventory,
  type Inventory,
  type KindReader,
  type StoredObject,
} from "./inventory.ts";
import { childKinds } from "./kinds/index.ts";
import { byName, type Facts, type Kind } from "./kinds/kind.ts";
import { project, storedProjects } from "./kinds/projects.ts";
import { customRole, hasRolesAndLimits } from "./kinds/roles.ts";
import { readPublicSettings } from "./kinds/settings.ts";
import { everything, type Needs, needsOf, type Wanted } from "./read-needs.ts";
import { readRights } from "./read-rights.ts";

export interface Reading {
  /** Values that only Harbor accepts are passed through, and a plan reports them. */
  readonly document: Document;
  /** What the document lacks. */
  readonly notes: readonly Note[];
  readonly facts: Facts;
  readonly objects: readonly StoredObject[];
}

export interface ReadOptions {
  /** The caller is not a system administrator, and gets what its permissions cover. */
  readonly isRestricted?: boolean;
  /** With it, the reading lacks what a plan of that document does not need. */
  readonly wanted?: Wanted | undefined;
  /** The number of requests in flight. */
  readonly requestsMax?: number;
  readonly readKind?: KindReader;
}

interface Reader {
  readonly inventory: Inventory;
  /** Null if a refusal is an error. */
  readonly unread: Set<string> | null;
  readonly needs: Needs;
  /** The projects that the caller sees only because they are public, and that no document names. */
  readonly foreign: ReadonlySet<string>;
  readonly requestsMax: number;
}

export async function readDocument(
  server: Api,
  { isRestricted = false, wanted, requestsMax = usualRequestsMax, readKind }: ReadOptions = {},
): Promise<Reading> {
  const api = withRequestLimit(server, requestsMax);
  const caller = await readCaller(api);
  const projects = await list(api, "GET /projects");
  const readListed: KindReader = (kind, scope) =>
    kind === project ? storedProjects(scope, projects) : kind.read(scope);
  const inventory = createInventory(api, isRestricted, readKind ?? readListed);
  const needs =
    wanted === undefined ? everything : needsOf(wanted, isRestricted, inventory.objects);
  const named = wanted?.document.projects?.map(byName) ?? [];
  const rights = isRestricted
    ? await readRights(api, { isRobot: caller === null, projects, named, needs, requestsMax })
    : undefined;
  const foreign = new Set(rights?.foreign).difference(new Set(named));
  const reader = { inventory, unread: rights?.unread ?? null, needs, foreign, requestsMax };
  const read = { version: 1, ...(await readChildren(reader, undefined, [])) };
  const scope = await inventory.scopeOf(customRole, []);
  // The plan needs the settings that every account can see, though the section counts as unread.
  const shown = isRestricted ? { ...read, settings: await readPublicSettings(scope) } : read;
  const document = documentField.parse(shown, [], { problems: [], omitsDefaults: true });
  const projectsWithImages = projects.filter((each) => each.repo_count).map(({ name }) => name);
  const ignoresLimits = !(await hasRolesAndLimits(scope));
  return {
    document,
    // The responses arrive in no particular order.
    notes: inventory.notes.toSorted((a, b) => a.subject.localeCompare(b.subject, "en")),
    objects: inventory.objects,
    facts: { caller, ignoresLimits, projectsWithImages, ...(rights && { rights }) },
  };
}

async function readCaller(api: Api): Promise<string | null> {
  try {
    return (await send(api, "GET /users/current")).username;
  } catch (error) {
    // The caller is not a user if it is a robot, or if authentication is off.
    if (error instanceof ApiError && error.status < 500) return null;
    throw error;
  }
}

async function readChildren(
  reader: Reader,
  parent: Kind | undefined,
  owner: readonly string[],
): Promise<object> {
  const fields: Record<string, unknown> = {};
  if (parent?.key !== undefined && parent.parent === undefined) {
    const [key = ""] = owner;
    if (!reader.needs.contents(parent, key)) return fields;
    if (parent === project && reader.foreign.has(key)) return fields;
  }
  for (const kind of childKinds(parent)) {
    if (!reader.needs.section(kind)) continue;
    const stored = await readIfAllowed(reader, kind, owner);
    if (stored === null) continue;
    const keys = [...stored.keys()].filter((key) => key !== kind.builtIn).sort();
    const readOne = async (key: string) => {
      const value = stored.get(key)?.value;
      return isObject(value)
        ? { ...value, ...(await readChildren(reader, kind, [...owner, key])) }
        : value;
    };
    const values = await mapConcurrently(keys, readOne, reader.requestsMax);
    const [name = "", inner] = kind.at;
    const value = kind.key ? values : values[0];
    fields[name] = inner === undefined ? value : { ...(fields[name] as object), [inner]: value };
  }
  return fields;
}

/** Returns null if the caller cannot read the objects. */
async function readIfAllowed({ inventory, unread }: Reader, kind: Kind, owner: readonly string[]) {
  if (unread?.has(subjectOf(kind, owner))) return null;
  try {
    return await inventory.byKey(kind, owner);
  } catch (error) {
    if (unread === null || !isForbidden(error)) throw error;
    unread.add(subjectOf(kind, owner));
    return null;
  }
}
