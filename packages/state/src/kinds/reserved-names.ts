// The names that deletions leave behind. A document only adds to them, so an older one releases nothing.

import { call, listIfSupported } from "../api.ts";
import { byName, type Kind } from "./kind.ts";
import { hasRolesAndLimits } from "./roles.ts";

type Names = Record<string, string[]>;

function namesBy(namesOf: (kind: string) => string[]): Names {
  const names: Names = {};
  for (const kind of ["deleted", "members", "local", "routed"]) {
    const found = [...new Set(namesOf(kind))].sort();
    if (found.length > 0) names[kind] = found;
  }
  return names;
}

export const reservedNames: Kind<Names> = {
  name: "reserved names",
  at: ["reserved_names"],
  implied: () => ({}),
  merge: (wanted, { before = {} }) =>
    namesBy((kind) => [...(before[kind] ?? []), ...(wanted[kind] ?? [])]),
  reset: ({ before = {} }) => before,
  async read(scope) {
    if (!(await hasRolesAndLimits(scope))) return [];
    const all = await listIfSupported<{ kind: string; name: string }>(scope.api, "/reserved-names");
    const value = namesBy((kind) => all.filter((each) => each.kind === kind).map(byName));
    return all.length === 0 ? [] : [{ id: 0, value }];
  },
  async create({ api }, value) {
    for (const [kind, names] of Object.entries(value)) {
      for (const name of names)
        await call(api, "PUT", `/reserved-names?kind=${kind}&name=${encodeURIComponent(name)}`);
    }
  },
};
