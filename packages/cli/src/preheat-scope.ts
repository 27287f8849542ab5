// The values of --scope, which `sampan preheat` and `sampan preheat-policy` share.

import { invalidValue } from "./input.ts";

/** The names in the APIs of Harbor and Dragonfly. */
export type PreheatScope = "all_peers" | "all_seed_peers" | "single_seed_peer";

const scopes = new Map<string, PreheatScope>([
  ["all", "all_peers"],
  ["all_peers", "all_peers"],
  ["supernode", "all_seed_peers"],
  ["all_seed_peers", "all_seed_peers"],
  ["single_seed_peer", "single_seed_peer"],
]);

export function parsePreheatScope(text: string): PreheatScope {
  const scope = scopes.get(text.trim().toLowerCase().replaceAll("-", "_"));
  if (scope !== undefined) return scope;
  throw invalidValue(text, "is not a scope", `one of ${[...scopes.keys()].join(", ")}`);
}
