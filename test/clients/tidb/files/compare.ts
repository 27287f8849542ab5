// Compares the steps of a SQL test file with its result file.

import type { Step } from "./script.ts";

export interface Difference {
  /** The statement's line in the result file. */
  readonly line: number;
  readonly statement: string;
  readonly wanted: string;
  readonly got: string;
}

/** Returns every statement whose output differs. Its recorded output ends at the next step's echo. */
export function differencesOf(steps: readonly Step[], result: string): Difference[] {
  const differences: Difference[] = [];
  let at = 0;
  for (const [index, { echo, output }] of steps.entries()) {
    const note = (wanted: string, got: string) => {
      const line = result.slice(0, at).split("\n").length;
      differences.push({ line, statement: echo.trimEnd(), wanted, got });
    };
    if (!result.startsWith(echo, at)) {
      note(result.slice(at, at + echo.length), echo);
      break;
    }
    const start = at + echo.length;
    const following = steps[index + 1]?.echo;
    // A row can look like the next echo, so the output that we got is tried first.
    const isSame = output !== null && result.startsWith(output, start);
    const from = isSame ? start + output.length : start;
    const found = following === undefined ? -1 : result.indexOf(`\n${following}`, from - 1);
    const end = found < 0 ? result.length : found + 1;
    const wanted = result.slice(start, end);
    if (output !== null && output !== wanted) note(wanted, output);
    at = end;
  }
  return differences;
}

/** Quotes the statement and the first line that differs. */
export function describe({ line, statement, wanted, got }: Difference): string {
  const [wantedLines, gotLines] = [wanted.split("\n"), got.split("\n")];
  const at = [...wantedLines, undefined].findIndex((each, index) => each !== gotLines[index]);
  const quote = (text: string | undefined) => JSON.stringify(text?.slice(0, 200) ?? "");
  const outputs = `${quote(gotLines[at])}, not ${quote(wantedLines[at])}`;
  return `line ${line} of the result: ${quote(statement)} gave ${outputs}`;
}
