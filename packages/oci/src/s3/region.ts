// Chooses the region of a bucket for which none is configured.
//
// AWS_REGION often names the region of the machine, not of the bucket: EKS sets it in every pod that
// has a role. So the variable is tried first, but a bucket that answers only in the default region
// is still found there.

import { type Env, errorMessage } from "@sampan/env";
import type { S3Target } from "./client.ts";
import { S3Objects } from "./objects.ts";

const defaultRegion = "us-east-1";
const regionVariables = ["AWS_REGION", "AWS_DEFAULT_REGION"];
/** A region whose connections hang is given up after two idle timeouts. */
const retryWindowMs = 20_000;

export interface S3Location extends Omit<S3Target, "region"> {
  /** Null if none is configured. */
  readonly region: string | null;
  /** The credentials may list the keys that start with this. */
  readonly prefix: string;
}

/**
 * Sends requests only if a variable names another region than the default. If neither region works,
 * returns the variable's, and leaves the error to the caller's first request.
 */
export async function chooseRegion(env: Env, location: S3Location): Promise<string> {
  if (location.region !== null) return location.region;
  const read = (name: string): string => process.env[name]?.trim() ?? "";
  const variable = regionVariables.find((name) => read(name) !== "");
  if (variable === undefined || read(variable) === defaultRegion) return defaultRegion;
  const region = read(variable);
  const error = await tryRegion(env, location, region);
  if (error === null || (await tryRegion(env, location, defaultRegion)) !== null) return region;
  env.log.warn(
    `cannot list the bucket in ${region} (${variable}), so using ${defaultRegion}; ` +
      "set the bucket's region to skip this attempt",
    { bucket: location.bucket, error },
  );
  return defaultRegion;
}

/** Returns the error message, or null if the bucket can be listed. */
async function tryRegion(env: Env, location: S3Location, region: string): Promise<string | null> {
  const objects = new S3Objects(env, { ...location, region }, { retryWindowMs });
  try {
    await objects.list(location.prefix, null, 1);
    return null;
  } catch (error) {
    return errorMessage(error);
  } finally {
    objects.close();
  }
}
