// The objects on a server, read on demand. It translates the document's names to the server's ids.

import type { Endpoint, ReplyOf } from "@sampan/registry/api";
import { type Api, type Parts, send } from "./api.ts";
import { type Note, subjectOf } from "./entries.ts";
import { type Kind, Refusal, type Scope, type Stored } from "./kinds/kind.ts";
import { project } from "./kinds/projects.ts";

type Keys = readonly string[];

/** An object on a server, with the keys of its ancestors and its own. */
export interface StoredObject extends Stored {
  readonly kind: Kind;
  readonly keys: Keys;
}

export function isInProject(kind: Kind | undefined): boolean {
  return kind !== undefined && (kind === project || isInProject(kind.parent));
}

/** Reads the objects of a kind. `owner` has the keys of their parent. */
export type KindReader = (kind: Kind, scope: Scope, owner: Keys) => Promise<Stored[]>;

export function createInventory(
  api: Api,
  isRestricted = false,
  read: KindReader = (kind, scope) => kind.read(scope),
) {
  const notes: Note[] = [];
  const objects: StoredObject[] = [];
  const bodies = new Map<string, Promise<unknown>>();
  const lists = new Map<string, Promise<Map<string, Stored>>>();

  /** `owner` has the keys of the parent object. */
  async function scopeOf(kind: Kind, owner: Keys): Promise<Scope> {
    return {
      api,
      isRestricted,
      project: isInProject(kind.parent) ? (owner[0] ?? null) : null,
      ownerId: kind.parent === undefined ? 0 : await idOf(kind.parent, owner),
      all,
      idOf: (other, key) => idOf(other, [key]),
      cached,
      note: (key, message) => notes.push({ subject: subjectOf(kind, [...owner, key]), message }),
      leaveOut(key, reason) {
        const subject = subjectOf(kind, [...owner, key]);
        notes.push({ code: "left-out", subject, message: `left out: ${reason}` });
      },
    };
  }

  function cached<E extends Endpoint>(endpoint: E, ...parts: Parts<E>): Promise<ReplyOf<E>> {
    const key = JSON.stringify([endpoint, ...parts]);
    return bodies.getOrInsertComputed(key, () => send(api, endpoint, ...parts)) as Promise<
      ReplyOf<E>
    >;
  }

  async function all<T>(kind: Kind<T>): Promise<Stored<T>[]> {
    return [...(await byKey(kind, [])).values()] as Stored<T>[];
  }

  function byKey(kind: Kind, owner: Keys): Promise<Map<string, Stored>> {
    return lists.getOrInsertComputed(subjectOf(kind, owner), async () => {
      const scope = await scopeOf(kind, owner);
      const found = new Map<string, Stored>();
      for (const stored of await read(kind, scope, owner)) {
        const key = kind.key?.(stored.value, {}) ?? "";
        if (found.has(key)) scope.note(key, "it exists twice, and only the first is kept");
        else found.set(key, stored);
      }
      for (const [key, each] of found) objects.push({ ...each, kind, keys: [...owner, key] });
      return found;
    });
  }

  async function idOf(kind: Kind, keys: Keys): Promise<number | string> {
    const [owner, key] = [keys.slice(0, -1), keys.at(-1) ?? ""];
    const known = await byKey(kind, owner);
    if (!known.has(key)) {
      // The object, or a setting that its name depends on, may be newer than what was read.
      bodies.clear();
      const added = await kind.readOne?.(await scopeOf(kind, owner), key);
      if (added) known.set(key, added);
      else lists.delete(subjectOf(kind, owner));
    }
    const stored = (await byKey(kind, owner)).get(key);
    if (stored === undefined) throw new Refusal(`${subjectOf(kind, keys)} does not exist`);
    return stored.id;
  }

  /** A new object of the same name gets another id. */
  async function forget(kind: Kind, keys: Keys): Promise<void> {
    (await byKey(kind, keys.slice(0, -1))).delete(keys.at(-1) ?? "");
  }

  return { notes, objects, scopeOf, byKey, idOf, forget };
}

export type Inventory = ReturnType<typeof createInventory>;
