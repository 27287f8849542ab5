// Reads the configuration of a Sampan or a Harbor as a document.

import type { ApiProject, ApiUser } from "@sampan/registry/schema";
import { type Api, ApiError, get, list } from "./api.ts";
import { type Document, documentField } from "./document/document.ts";
import { isMapping } from "./document/field.ts";
import type { Note } from "./entries.ts";
import {
  createInventory,
  type Inventory,
  type KindReader,
  type StoredObject,
} from "./inventory.ts";
import { childKinds } from "./kinds/index.ts";
import type { Facts, Kind } from "./kinds/kind.ts";
import { customRole, hasRolesAndLimits } from "./kinds/roles.ts";

export interface Reading {
  /** Values that only Harbor accepts are passed through, and a plan reports them. */
  readonly document: Document;
  /** What the document lacks. */
  readonly notes: readonly Note[];
  readonly facts: Facts;
  readonly objects: readonly StoredObject[];
}

const objectsAtOnce = 4;

/** Needs an administrator's login. */
export async function readDocument(api: Api, readKind?: KindReader): Promise<Reading> {
  const inventory = createInventory(api, readKind);
  const read = { version: 1, ...(await readChildren(inventory, undefined, [])) };
  const document = documentField.parse(read, [], { problems: [], omitsDefaults: true });
  const projects = await list<ApiProject>(api, "/projects");
  const projectsWithImages = projects.filter((each) => each.repo_count).map(({ name }) => name);
  const ignoresLimits = !(await hasRolesAndLimits(await inventory.scopeOf(customRole, [])));
  return {
    document,
    notes: inventory.notes,
    objects: inventory.objects,
    facts: { caller: await readCaller(api), ignoresLimits, projectsWithImages },
  };
}

async function readCaller(api: Api): Promise<string | null> {
  try {
    return (await get<ApiUser>(api, "/users/current")).username;
  } catch (error) {
    // The caller is not a user if authentication is off.
    if (error instanceof ApiError && error.status < 500) return null;
    throw error;
  }
}

async function readChildren(
  inventory: Inventory,
  parent: Kind | undefined,
  owner: readonly string[],
): Promise<object> {
  const fields: Record<string, unknown> = {};
  for (const kind of childKinds(parent)) {
    const stored = await inventory.byKey(kind, owner);
    const keys = [...stored.keys()].filter((key) => key !== kind.builtIn).sort();
    const readOne = async (key: string) => {
      const value = stored.get(key)?.value;
      return isMapping(value)
        ? { ...value, ...(await readChildren(inventory, kind, [...owner, key])) }
        : value;
    };
    const values: unknown[] = [];
    while (keys.length > 0)
      values.push(...(await Promise.all(keys.splice(0, objectsAtOnce).map(readOne))));
    const [name = "", inner] = kind.at;
    const value = kind.key ? values : values[0];
    fields[name] = inner === undefined ? value : { ...(fields[name] as object), [inner]: value };
  }
  return fields;
}
