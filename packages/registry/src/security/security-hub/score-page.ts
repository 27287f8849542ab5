// Cuts one page from the matches of a search: the highest score first, and within a score in the order of
// the images. Its work grows with the number of images, and not with that of their findings.
//
// A walk counts the matches of each score, and retains the first ones. For a page beyond those, the counts
// tell a second walk at which match of which score to start.

import type { Page } from "../../access/index.ts";
import { scoreOf } from "./excerpts.ts";
import type { ImageMatches, Match } from "./search.ts";

/** The first walk serves the pages that end within this many matches. */
const firstMatchesMax = 1_000;

interface Position {
  readonly score: number;
  /** The number of matches with this score that come before it. */
  readonly offset: number;
}

/** `search` must yield the images in the same order each time it is called. */
export async function pageByScore(
  search: () => AsyncIterable<ImageMatches>,
  { skip, limit }: { readonly skip: number; readonly limit: number },
): Promise<Page<Match>> {
  const isEarly = skip + limit <= firstMatchesMax;
  const top = { score: Number.POSITIVE_INFINITY, offset: 0 };
  const { matches, counts } = await walk(search(), top, isEarly ? skip + limit : 0);
  const total = counts.values().reduce((sum, count) => sum + count, 0);
  if (isEarly) return { items: matches.slice(skip), total };
  let offset = skip;
  for (const [score, count] of [...counts].sort(([a], [b]) => b - a)) {
    if (offset < count)
      return { items: (await walk(search(), { score, offset }, limit)).matches, total };
    offset -= count;
  }
  return { items: [], total };
}

/** Returns up to `size` matches from `start` on, and the number of all matches by score. */
async function walk(
  images: AsyncIterable<ImageMatches>,
  start: Position,
  size: number,
): Promise<{ matches: Match[]; counts: Map<number, number> }> {
  const counts = new Map<number, number>();
  const matches: Match[] = [];
  /** A later match needs a higher score than this to be retained. */
  let bound = Number.NEGATIVE_INFINITY;
  for await (const { image, projectId, findings } of images) {
    for (const group of findings) {
      const score = scoreOf(group[0]);
      const before = counts.get(score) ?? 0;
      counts.set(score, before + group.length);
      if (score > start.score || score <= bound) continue;
      const from = score === start.score ? Math.max(start.offset - before, 0) : 0;
      const added = group
        .slice(from, from + size)
        .map((finding) => ({ image, projectId, finding }));
      if (added.length === 0) continue;
      const at = matches.findLastIndex(({ finding }) => scoreOf(finding) >= score) + 1;
      matches.splice(at, 0, ...added);
      matches.splice(size);
      if (matches.length === size) bound = scoreOf(matches.at(-1)?.finding);
    }
  }
  return { matches, counts };
}
