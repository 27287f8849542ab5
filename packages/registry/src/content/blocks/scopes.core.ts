// Decides whether a block applies in a repository.

import { filterOf } from "../../base/index.ts";
import type { Block } from "./tables.store.ts";

export function appliesIn(
  { source, scopes = [] }: Pick<Block, "source" | "scopes">,
  repository: string,
): boolean {
  return (
    source === "" ||
    scopes.some(
      ({ prefix, patterns }) => repository.startsWith(prefix) && filterOf(patterns).has(repository),
    )
  );
}
