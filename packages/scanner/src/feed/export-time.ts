// Finds when a feed was last exported, which the records of a quiet ecosystem do not show.

import { listName } from "./file-names.ts";
import type { Source } from "./source.ts";

const dayMs = 86_400_000;
const timeCharsMax = 64;

/** Returns 0 if there is no evidence. `fileMs` is the modification time of the ecosystem's files. */
export async function findExportTime(
  source: Source,
  { fileMs, nowMs }: { readonly fileMs: number; readonly nowMs: number },
  signal: AbortSignal,
): Promise<number> {
  // A time far in the future would keep a dead feed current until then.
  const plausible = (ms: number): number => (ms < nowMs + dayMs ? Math.min(ms, nowMs) : 0);
  if (plausible(fileMs) > nowMs - dayMs) return plausible(fileMs);
  // The list is optional, so a failure to read it must not fail the update.
  const listedMs = await readNewestChange(source, signal).catch(() => 0);
  signal.throwIfAborted();
  return Math.max(plausible(fileMs), plausible(listedMs));
}

/** The list at the top of the feed starts with the newest change in any ecosystem. */
async function readNewestChange(source: Source, signal: AbortSignal): Promise<number> {
  let text = "";
  for await (const chunk of (await source.open(".", listName, signal)) ?? []) {
    text += Buffer.from(chunk.subarray(0, timeCharsMax)).toString();
    if (text.length >= timeCharsMax) break;
  }
  return Date.parse(/^\d{4}-[^,]+(?=,)/.exec(text)?.[0] ?? "") || 0;
}
