// Prints one line for each check, and counts the results.

import { errorMessage } from "@sampan/env";
import type { Score } from "../suite.ts";

/** A failure that has been printed and counted. */
export class CheckFailed extends Error {}

export async function check<T>(score: Score, name: string, body: () => Promise<T>): Promise<T> {
  const startMs = performance.now();
  const line = () => `${name} (${((performance.now() - startMs) / 1000).toFixed(1)} s)`;
  try {
    const result = await body();
    score.passed++;
    console.log(`ok   ${line()}`);
    return result;
  } catch (error) {
    countFailure(score, line(), error);
    throw new CheckFailed(name);
  }
}

/** Prints and counts an error, unless a check already has. */
export function countFailure(score: Score, name: string, error: unknown): void {
  if (error instanceof CheckFailed) return;
  score.failed++;
  console.log(`FAIL ${name}\n${indent(errorMessage(error))}`);
}

export function indent(text: string): string {
  return text.replace(/^/gm, "     ");
}
