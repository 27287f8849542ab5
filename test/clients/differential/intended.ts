// The intended differences from TiKV. Those that users can see are also in docs/reference/differences.md.

import type { Fields, Request, Script } from "./script.ts";

interface Facts {
  readonly request: Request;
  readonly tikv: Fields;
  readonly sampan: Fields;
  readonly script: Script;
  /** The step's position in the script. */
  readonly index: number;
}

export interface Intended {
  readonly reason: string;
  /** It is matched against `Difference.text` (compare.ts). */
  readonly pattern: RegExp;
  /** Narrows the entry to the requests that the reason explains. */
  readonly when?: (facts: Facts) => boolean;
  /** The stores hold different data afterwards, so the rest of the script is not compared. */
  readonly diverges?: boolean;
}

export const intended: readonly Intended[] = [];
