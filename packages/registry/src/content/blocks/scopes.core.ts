// Decides whether a block applies in a repository, and whether it is about an image of that repository.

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

/** Returns true if the repository, or the project that it replicates, is known to have had the image. */
export function isKnownIn(
  { source, holders = [], scopes = [] }: Block,
  repository: string,
): boolean {
  if (source === "") return holders.includes(repository);
  return appliesIn({ source, scopes: scopes.filter(({ isForeign }) => !isForeign) }, repository);
}
