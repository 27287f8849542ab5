// A three-way merge of an account's fields. A change at the source arrives, and a change here stays.

export interface Merged<Fields> {
  /** The values to store. */
  readonly taken: Partial<Fields>;
  /** The fields that have changed on both sides. */
  readonly kept: (keyof Fields & string)[];
  /** The base of the next merge. */
  readonly base: Fields;
}

/** `base` has the values on which both sides last agreed. A `fixed` field is never changed. */
export function merge<Fields extends object>(
  sides: {
    readonly base: Fields;
    readonly ours: Fields;
    readonly theirs: { readonly [Name in keyof Fields]: Fields[Name] | undefined };
  },
  fixed: readonly (keyof Fields)[] = [],
): Merged<Fields> {
  const merged: Merged<Fields> = { taken: {}, kept: [], base: { ...sides.base } };
  for (const name of Object.keys(sides.ours) as Merged<Fields>["kept"]) {
    const [base, ours, theirs] = [sides.base[name], sides.ours[name], sides.theirs[name]];
    if (theirs === undefined || theirs === base) continue;
    if (ours !== theirs && (ours !== base || fixed.includes(name))) merged.kept.push(name);
    else {
      merged.base[name] = theirs;
      if (ours !== theirs) merged.taken[name] = theirs;
    }
  }
  return merged;
}
