// The statements of TiDB's SQL test files that are known to differ from their recorded results.

import { type Difference, describe } from "./compare.ts";

export interface KnownFailure {
  readonly file: string;
  /** The statement's line in the result file. */
  readonly line: number;
  /** What the statement gives instead. Any other output is a new failure. */
  readonly got: RegExp;
  readonly reason: string;
  /** The statement sometimes gives the recorded result. */
  readonly isIntermittent?: boolean;
}

const otherCompression = {
  reason: "TiDB's COMPRESS gives other bytes if Go 1.27 has built it, also on unistore",
  isIntermittent: true,
};

const rowsInOrder = Array.from({ length: 64 }, (_, index) => `${index + 1}\n(100\n)?`).join("");

export const knownFailures: readonly KnownFailure[] = [
  {
    file: "executor/issues",
    line: 432,
    got: /^b\tcount\(\*\)\na\t[4-8]\nc\t[4-8]\ns\t[4-8]\n$/,
    reason: "its LIMIT cuts through equal values of the sort key, so SQL allows other rows",
  },
  {
    file: "executor/simple",
    line: 157,
    got: /^authentication_string\n\n$/,
    reason: "TiDB applies a privilege before FLUSH PRIVILEGES, as it does on unistore",
    isIntermittent: true,
  },
  ...[3055, 3062].map((line) => ({
    file: "expression/builtin",
    line,
    got: /789C000500FAFF3132333435030002F80100\n.*789C000500FAFF3233343536030003070105\n$/,
    ...otherCompression,
  })),
  {
    file: "expression/cast",
    line: 194,
    got: /^a\n$/,
    reason:
      "the store gives NULL and a warning, as TiDB does without pushdown; unistore gives an error",
  },
  ...[268, 272].map((line) => ({
    file: "new_character_set_builtin",
    line,
    got: /\n96c5c7c96444244e\w{16}\t2fbe29f3c2841b4d\w{16}\tf5f4dcaa2c502e32\w{16}\n$/,
    ...otherCompression,
  })),
  {
    file: "planner/core/issuetest/planner_issue",
    line: 196,
    got: new RegExp(`^a\n(?=(\\d+\n){65}$)${rowsInOrder}$`),
    reason: "TiDB runs both sides of its UNION ALL at once, so the row 100 can come later",
    isIntermittent: true,
  },
];

/** Returns a line for each difference that is not listed, and for each listed one that is gone. */
export function unexpectedResults(
  differences: readonly Difference[],
  listed: readonly KnownFailure[],
): string[] {
  const unlisted = differences.filter(
    ({ line, got }) => !listed.some((known) => known.line === line && known.got.test(got)),
  );
  const gone = listed.filter(
    (known) => !known.isIntermittent && !differences.some(({ line }) => line === known.line),
  );
  return [
    ...unlisted.map(describe),
    ...gone.map(({ line }) => `line ${line} of the result is a known failure, but did not differ`),
  ];
}
