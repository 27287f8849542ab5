// Chooses the region of a bucket for which none is configured.
//
// AWS_REGION often names the region of the machine, not of the bucket: EKS sets it in every pod that
// has a role. So the variable is tried first, but a bucket that answers only in the default region
// is still found there.

import { type Env, errorMessage, IoError } from "@sampan/env";
import type { S3Target } from "./client.ts";
import { readS3Failure } from "./errors.ts";
import { S3Objects } from "./objects.ts";

const defaultRegion = "us-east-1";
const regionVariables = ["AWS_REGION", "AWS_DEFAULT_REGION"];
/** A region whose connections hang is given up after two idle timeouts. */
const retryWindowMs = 20_000;
const choiceLifetimeMs = 60_000;
/** How likely a listing's result makes its region. A key may be allowed to write but not to list. */
const ranks = { wrongRegion: 0, failed: 1, denied: 2, listed: 3 } as const;
const wrongRegionNames = [
  "PermanentRedirect",
  "AuthorizationHeaderMalformed",
  "IllegalLocationConstraintException",
];

export interface S3Location extends Omit<S3Target, "region"> {
  /** Null if none is configured. */
  readonly region: string | null;
  /** The listing asks for the keys that start with this. */
  readonly prefix: string;
}

/** A restore by BR opens its bucket for every file, so the last choice is kept for a while. */
const lastChoices = new WeakMap<Env, { key: string; region: string; untilMs: number }>();

/**
 * Sends requests only if a variable names another region than the default. If the bucket cannot be
 * listed in either, returns the likelier one, and leaves the error to the caller's first request.
 */
export async function chooseRegion(env: Env, location: S3Location): Promise<string> {
  if (location.region !== null) return location.region;
  const read = (name: string): string => process.env[name]?.trim() ?? "";
  const variable = regionVariables.find((name) => read(name) !== "");
  if (variable === undefined || read(variable) === defaultRegion) return defaultRegion;
  const key = JSON.stringify([location.endpoint, location.bucket, read(variable)]);
  const last = lastChoices.get(env);
  if (last?.key === key && env.clock.monotonic() < last.untilMs) return last.region;

  const first = await tryRegion(env, location, read(variable));
  const second =
    first.rank === ranks.listed ? first : await tryRegion(env, location, defaultRegion);
  const { region, rank } = second.rank > first.rank ? second : first;
  if (rank >= ranks.denied)
    lastChoices.set(env, { key, region, untilMs: env.clock.monotonic() + choiceLifetimeMs });
  if (region === defaultRegion) {
    env.log.warn(
      `cannot list the bucket in ${first.region} (${variable}), so using ${defaultRegion}; ` +
        "set the bucket's region to skip this attempt",
      { bucket: location.bucket, error: first.error },
    );
  }
  return region;
}

interface Attempt {
  readonly region: string;
  readonly rank: number;
  readonly error?: string;
}

async function tryRegion(env: Env, location: S3Location, region: string): Promise<Attempt> {
  const objects = new S3Objects(env, { ...location, region }, { retryWindowMs });
  try {
    await objects.checkListing(location.prefix);
    return { region, rank: ranks.listed };
  } catch (error) {
    return { region, rank: rankOf(error), error: errorMessage(error) };
  } finally {
    objects.close();
  }
}

function rankOf(error: unknown): number {
  const { name } = readS3Failure(error instanceof IoError ? error.cause : error);
  if (name === "AccessDenied") return ranks.denied;
  return wrongRegionNames.includes(name) ? ranks.wrongRegion : ranks.failed;
}
