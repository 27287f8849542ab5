// Regular expressions in Go's syntax. Matching takes linear time, and the engine loads on first use.

import { createRequire } from "node:module";
import type { Result } from "@sampan/env";
import type * as Re2 from "re2js";

export interface Regex {
  /** Returns true if the whole text matches. */
  matches(text: string): boolean;
  /** Returns true if any part of the text matches. */
  finds(text: string): boolean;
}

export interface RegexFailure {
  /** False if the expression is valid, but too large. */
  readonly isSyntax: boolean;
  /** For the expression's author. */
  readonly message: string;
}

export interface RegexLimits {
  /** A match costs at most this many steps for each character of the text. */
  readonly programSizeMax: number;
  /** The counts of repeated groups multiply, so their product is limited before the program is built. */
  readonly groupCopiesMax: number;
}

const require = createRequire(import.meta.url);
/** Go allows counts of up to 1,000. */
const filterLimits: RegexLimits = { programSizeMax: 4_000, groupCopiesMax: 1_000 };

export function compileRegex(
  expression: string,
  { programSizeMax, groupCopiesMax } = filterLimits,
): Result<Regex, RegexFailure> {
  const { RE2JS, RE2JSException } = require("re2js") as typeof Re2;
  const tooLarge = {
    isSyntax: false,
    message: "the expression is too large; use smaller repetition counts",
  };
  const counts = [...expression.matchAll(/(?:\)|\\E)\{(?:\d+,)?(\d+),?\}/g)];
  const copies = counts.reduce((product, [, count]) => product * (Number(count) || 1), 1);
  if (copies > groupCopiesMax) return { ok: false, error: tooLarge };
  try {
    const regex = RE2JS.compile(expression);
    if (regex.programSize() > programSizeMax) return { ok: false, error: tooLarge };
    // A matcher does not build the automaton of `testExact`, which can hold megabytes for one expression.
    const matches = (text: string) => regex.matcher(text).matches();
    return { ok: true, value: { matches, finds: (text) => regex.matcher(text).find() } };
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    const cause = error.message.replace("error parsing regexp: ", "");
    const message = /\(\?<?[=!]|\\[1-9]/.test(expression)
      ? `${cause}; RE2 has no lookaround or backreferences`
      : cause;
    return { ok: false, error: { isSyntax: true, message } };
  }
}
