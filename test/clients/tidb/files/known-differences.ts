// The statements of TiDB's SQL test files whose recorded results hold only on unistore. A file with
// one of them still counts as failed.

import type { Difference } from "./compare.ts";

interface Known {
  readonly file: string;
  readonly statement: RegExp;
  readonly cause: string;
}

const known: readonly Known[] = [];

/** Returns null if the difference is not known. */
export function causeOf(file: string, { statement }: Difference): string | null {
  return known.find((each) => each.file === file && each.statement.test(statement))?.cause ?? null;
}
