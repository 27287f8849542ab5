// Reads several supernodes at once, so that one that hangs does not delay what the others have sent.

import { type Clock, err, type Result } from "@sampan/env";
import { cacheReports } from "./report-cache.ts";

/** Once one supernode has responded, the others get this much longer. */
export const graceMs = 1_500;
/** The same for a supernode whose last read failed or was late. */
export const failingGraceMs = 250;
/** A report of up to this age stands in for a late one, so a busy supernode does not seem to be down. */
const staleMsMax = 10_000;

export interface GatherOptions {
  /** The caller already has the report of the supernode in its own process. */
  readonly hasOwn: boolean;
  /** If it is set, every supernode gets this long, whatever the others do. */
  readonly timeoutMs?: number | undefined;
}

export interface Gathered<Report> {
  readonly url: string;
  readonly result: Result<Report, string>;
}

/** A late read continues, and a later call uses its result. */
export function createGather<Report>(
  clock: Clock,
  urls: readonly string[],
  read: (url: string) => Promise<Report>,
): (options: GatherOptions) => Promise<Gathered<Report>[]> {
  const supernodes = urls.map((url) => followSupernode(clock, url, read));
  return ({ hasOwn, timeoutMs }) => {
    const { promise: first, resolve: startGrace } = Promise.withResolvers<void>();
    if (hasOwn) startGrace();
    return Promise.all(
      supernodes.map(async (supernode) => {
        const result = await (timeoutMs === undefined
          ? supernode.readSoonAfter(first)
          : supernode.read(timeoutMs));
        if (result.ok) startGrace();
        return { url: supernode.url, result };
      }),
    );
  };
}

function followSupernode<Report>(
  clock: Clock,
  url: string,
  send: (url: string) => Promise<Report>,
) {
  type Outcome = Result<Report, string>;
  const cached = cacheReports(clock, { read: () => send(url) });
  let last: { readonly outcome: Outcome; readonly atMs: number } | null = null;
  let isFailing = false;

  async function read(timeoutMs?: number): Promise<Outcome> {
    const outcome = await cached(timeoutMs);
    last = { outcome, atMs: clock.monotonic() };
    isFailing = !outcome.ok;
    return outcome;
  }

  function lateOutcome(): Outcome {
    isFailing = true;
    const isRecent = last !== null && clock.monotonic() - last.atMs < staleMsMax;
    return last !== null && isRecent ? last.outcome : err("it has not responded yet");
  }

  async function readSoonAfter(first: Promise<void>): Promise<Outcome> {
    const reading = read();
    const early = await Promise.race([reading, first]);
    if (early !== undefined) return early;
    return new Promise((resolve) => {
      const timer = clock.timer(isFailing ? failingGraceMs : graceMs, () => resolve(lateOutcome()));
      void reading.then(resolve).finally(() => timer.cancel());
    });
  }

  return { url, read, readSoonAfter };
}
