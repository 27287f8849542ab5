// Runs several pushers that retry until they succeed.

import { errorMessage } from "@sampan/env";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { createContentSource } from "../content.ts";
import { type PusherContext, runPusher } from "./pusher.ts";
import type { Retries } from "./requests.ts";

const pushersCount = 4;
const sharedBlobs = 12;
/** The blob bytes per round. They are few, because these suites test the metadata. */
const roundBytes = 8 * 1024 * 1024;

export interface PushersOptions
  extends Pick<PusherContext, "client" | "ledger" | "counts" | "pauseMsMax"> {
  readonly seed: number;
  readonly retries: Retries;
}

/** Resolves after `retries.isOver` is set, with the errors of the pushers that failed. */
export async function startPushers({ seed, ...options }: PushersOptions): Promise<string[]> {
  const sharedSource = createContentSource(createSimulatedRandom(seed, "shared"), 0);
  const shared = Array.from({ length: sharedBlobs }, () => sharedSource.blob());
  const pushers = Array.from({ length: pushersCount }, (_, index) => {
    const random = createSimulatedRandom(seed, `pusher ${index}`);
    const content = createContentSource(random, roundBytes / pushersCount);
    const name = `p${index}`;
    return runPusher({ ...options, content, random, shared, name, isKilled: () => true });
  });
  const ends = await Promise.allSettled(pushers);
  return ends.flatMap((end) => (end.status === "rejected" ? [errorMessage(end.reason)] : []));
}
