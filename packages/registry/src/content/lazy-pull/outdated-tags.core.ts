// Decides which image of `TAG` a pushed tag `TAG-esgz` was made for. Another converter's image does not name
// its original, so the order of the pushes has to show it.

interface TagState {
  /** Null while the tag was deleted. */
  readonly digest: string | null;
  readonly pushedMs: number;
}

/** A pipeline may push `TAG-esgz` up to this long before `TAG`. */
const aheadMsMax = 3_600_000;

/** Takes the states of `TAG-esgz` and of `TAG`, newest first. */
export function isOutdated(pushed: readonly TagState[], base: readonly TagState[]): boolean {
  const [own, earlier] = pushed;
  const [current] = base;
  if (!own?.digest || !current?.digest || own.digest === current.digest) return false;
  const before = base.find(({ pushedMs }) => pushedMs <= own.pushedMs);
  const after = base.findLast(({ pushedMs }) => pushedMs > own.pushedMs);
  if (after === undefined) return false;
  if (!before?.digest) return after.digest !== current.digest;
  const isAhead =
    earlier !== undefined &&
    after.pushedMs - own.pushedMs < Math.min(aheadMsMax, own.pushedMs - before.pushedMs);
  return (isAhead ? after : before).digest !== current.digest;
}
