// The names that deletions leave behind. A document only adds to them, so an older one releases nothing.

import { type Api, listIfSupported, mapConcurrently, send } from "../api.ts";
import { byName, type Kind } from "./kind.ts";
import { hasRolesAndLimits } from "./roles.ts";

type Names = Record<string, string[]>;

const kinds = ["deleted", "members", "local", "routed"] as const;

function namesBy(namesOf: (kind: string) => string[]): Names {
  const names: Names = {};
  for (const kind of kinds) {
    const found = [...new Set(namesOf(kind))].sort();
    if (found.length > 0) names[kind] = found;
  }
  return names;
}

async function readNames(api: Api): Promise<Names> {
  const all = await listIfSupported(api, "GET /reserved-names", { query: { page_size: 25_000 } });
  return namesBy((kind) => all.filter((each) => each.kind === kind).map(byName));
}

function without(names: readonly string[], others: readonly string[] = []): string[] {
  const excluded = new Set(others);
  return names.filter((name) => !excluded.has(name));
}

export const reservedNames: Kind<Names> = {
  name: "reserved names",
  at: ["reserved_names"],
  implied: () => ({}),
  // The server lists a name under its stronger kind only, and leaves an existing project's name alone.
  merge(wanted, { before = {}, hasProject }) {
    const both = (kind: string) => [...(before[kind] ?? []), ...(wanted[kind] ?? [])];
    const isFree = (name: string) => name !== "library" && !hasProject?.(name);
    const merged: Names = {
      deleted: without(both("deleted"), both("members")),
      members: both("members"),
      local: without(both("local"), both("routed")).filter(isFree),
      routed: both("routed").filter(isFree),
    };
    return namesBy((kind) => merged[kind] ?? []);
  },
  reset: ({ before = {} }) => before,
  async read(scope) {
    if (!(await hasRolesAndLimits(scope))) return [];
    const value = await readNames(scope.api);
    return Object.keys(value).length === 0 ? [] : [{ id: 0, value }];
  },
  async create({ api }, value) {
    const stored = await readNames(api);
    for (const kind of kinds) {
      await mapConcurrently(without(value[kind] ?? [], stored[kind]), async (name) => {
        await send(api, "PUT /reserved-names", { query: { kind, name } });
      });
    }
  },
};
