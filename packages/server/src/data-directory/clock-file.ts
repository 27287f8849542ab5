// Keeps the history of the wall clock in DIR/CLOCK, for the roles that have no metadata store.

import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import {
  type ClockHistory,
  type Env,
  errorMessage,
  isClockHistory,
  isSaveDue,
  newHistory,
  type SavedHistory,
  trustedTime,
} from "@sampan/env";
import { onTicks, runPeriodically } from "@sampan/env/async";
import { tryParseJsonObject } from "@sampan/env/parse";
import { writeFileDurably } from "./durable-file.ts";

const readEveryMs = 5_000;

/** Resumes the history and keeps saving it. Returns the function that stops that. */
export async function keepClockHistory(
  { clock, log }: Env,
  directory: string,
): Promise<() => Promise<void>> {
  const file = join(directory, "CLOCK");
  const time = trustedTime(clock);
  const stored = tryParseJsonObject(await readFile(file, "utf8").catch(() => ""));
  time.resume(isClockHistory(stored) ? stored : await estimateHistory(directory));
  let saved: SavedHistory | null = null;

  async function run(): Promise<void> {
    const now = { history: time.history(), monotonicMs: clock.monotonic() };
    if (!isSaveDue(saved, now)) return;
    try {
      await writeFileDurably(file, `${JSON.stringify(now.history)}\n`);
      saved = now;
    } catch (error) {
      // A full disk must not stop the server. An older history only makes the next run keep data longer.
      log.debug("cannot save the history of the clock", { file, error: errorMessage(error) });
    }
  }

  await run();
  const stop = new AbortController();
  const running = runPeriodically(onTicks(clock), { intervalMs: readEveryMs, run }, stop.signal);
  return async () => {
    stop.abort();
    await running;
    await run();
  };
}

/** The last run lasted at least until it changed one of these entries, which this run has not touched. */
async function estimateHistory(directory: string): Promise<ClockHistory> {
  const names = (await readdir(directory)).filter((name) =>
    /^(FORMAT|kv|raft|cluster|pieces)$/.test(name),
  );
  const entries = await Promise.all(
    names.map((name) => stat(join(directory, name)).catch(() => null)),
  );
  return newHistory(Math.floor(Math.max(0, ...entries.map((entry) => entry?.mtimeMs ?? 0))));
}
