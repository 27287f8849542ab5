// Keeps older releases off the data directory of a node whose cluster has enabled features. An older
// PD would ignore the features, and an older store would misread its Raft logs.

import { type Env, errorMessage } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { featuresFormatVersion, raiseFormat } from "../data-directory/data-directory.ts";

export interface FenceDeps {
  /** The data directory. */
  readonly path: string;
  /** The version of Sampan. */
  readonly version: string;
  readonly hasFeatures: () => boolean;
}

const pollMs = 250;
const retryMs = 10_000;

/** Raises the directory's format once a feature is enabled. Checks a last time when aborted. */
export async function fenceOlderReleases(
  env: Env,
  { hasFeatures, path, version }: FenceDeps,
  signal: AbortSignal,
): Promise<void> {
  while (!hasFeatures() && !signal.aborted) await sleepUnlessAborted(env.clock, pollMs, signal);
  if (!hasFeatures()) return;
  do {
    try {
      return await raiseFormat({ path, holds: "kv", version }, featuresFormatVersion);
    } catch (error) {
      env.log.warn("cannot update the data directory's FORMAT file; retrying", {
        error: errorMessage(error),
      });
    }
  } while (await sleepUnlessAborted(env.clock, retryMs, signal));
}
