// Compares what Sampan reports with what its peers do.

import { type Found, keyOf, type Listed } from "./listing.ts";

/** Explains a kind of entry that only one side has, and that is no fault of Sampan's. */
export interface Rule<Entry, Context> {
  readonly reason: string;
  applies(entry: Entry, context: Context): boolean;
}

export interface Rules<Entry, Context> {
  readonly onlyPeers: readonly Rule<Entry, Context>[];
  readonly onlySampan: readonly Rule<Entry, Context>[];
}

/** The entries that only one side has. */
interface Unmatched {
  /** The keys are the reasons. */
  readonly explained: ReadonlyMap<string, readonly string[]>;
  readonly unexplained: readonly string[];
}

export interface Comparison {
  readonly shared: number;
  readonly onlyPeers: Unmatched;
  readonly onlySampan: Unmatched;
}

export function comparePackages<Context>(
  ours: readonly Listed[],
  theirs: readonly Listed[],
  explanation: Explanation<Listed, Context>,
): Comparison {
  return compare(ours, theirs, { ...explanation, keysOf: (entry) => [keyOf(entry)] });
}

/** Two findings are the same if they are in the same package and have an id in common. */
export function compareFindings<Context>(
  ours: readonly Found[],
  theirs: readonly Found[],
  explanation: Explanation<Found, Context>,
): Comparison {
  return compare(ours, theirs, {
    ...explanation,
    keysOf: (entry) => entry.ids.map((id) => `${keyOf(entry)} ${id}`),
  });
}

interface Explanation<Entry, Context> {
  readonly rules: Rules<Entry, Context>;
  readonly context: Context;
}

function compare<Entry extends Listed, Context>(
  ours: readonly Entry[],
  theirs: readonly Entry[],
  { rules, context, keysOf }: Explanation<Entry, Context> & { keysOf(entry: Entry): string[] },
): Comparison {
  const distinct = (entries: readonly Entry[]) => [
    ...new Map(entries.map((entry) => [keysOf(entry).sort().join(), entry])).values(),
  ];
  const missingFrom = (others: readonly Entry[]) => {
    const keys = new Set(others.flatMap(keysOf));
    return (entry: Entry) => !keysOf(entry).some((key) => keys.has(key));
  };
  const describe = (entry: Entry) => `${keysOf(entry)[0]}${entry.path && ` in /${entry.path}`}`;
  const explain = (entries: readonly Entry[], side: keyof typeof rules): Unmatched => {
    const explained = new Map<string, string[]>();
    const unexplained: string[] = [];
    for (const entry of distinct(entries)) {
      const reason = rules[side].find((each) => each.applies(entry, context))?.reason;
      if (reason === undefined) unexplained.push(describe(entry));
      else explained.set(reason, [...(explained.get(reason) ?? []), describe(entry)]);
    }
    return { explained, unexplained };
  };
  const onlyPeers = theirs.filter(missingFrom(ours));
  return {
    shared: distinct(theirs).length - distinct(onlyPeers).length,
    onlyPeers: explain(onlyPeers, "onlyPeers"),
    onlySampan: explain(ours.filter(missingFrom(theirs)), "onlySampan"),
  };
}

/** Returns a line for each miss and each false positive that no rule explains. */
export function failuresOf({ onlyPeers, onlySampan }: Comparison): string[] {
  return [
    ...onlyPeers.unexplained.map((entry) => `Sampan lacks ${entry}`),
    ...onlySampan.unexplained.map((entry) => `only Sampan has ${entry}`),
  ];
}

const examplesMax = 5;

export function describeComparison({ shared, onlyPeers, onlySampan }: Comparison): string[] {
  const describe = (side: string, { explained }: Unmatched): string[] =>
    [...explained].flatMap(([reason, entries]) => [
      `only ${side} has ${entries.length}: ${reason}`,
      ...entries.slice(0, examplesMax).map((entry) => `  ${entry}`),
      ...(entries.length > examplesMax ? ["  …"] : []),
    ]);
  return [
    `Sampan has ${shared} of ${shared + onlyPeers.unexplained.length}`,
    ...describe("a peer", onlyPeers),
    ...describe("Sampan", onlySampan),
  ];
}
