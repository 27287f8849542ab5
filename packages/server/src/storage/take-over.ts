// Lets a recovery take over a blob store whose claims the metadata store does not know.
//
// A running registry writes a new claim when it finds only foreign ones (blob-claims.ts). So the claims
// are replaced for longer than its interval, which needs no common clock, and then put back.

import { readFile, realpath } from "node:fs/promises";
import { dirname } from "node:path";
import { type Env, err, ok, type Result } from "@sampan/env";
import { judgeStore, readBlobOwnership } from "@sampan/registry/meta";
import type { DataDirectory } from "../data-directory/data-directory.ts";
import { lockInKernel } from "../data-directory/kernel-lock.ts";
import { ownClaims, takeOverCode } from "./blob-claims.core.ts";
import { type ClaimDeps, type ClaimOptions, checkIntervalMs, sampleBlobs } from "./blob-claims.ts";

const pollMs = 500;
const silenceMs = 1.3 * checkIntervalMs;

/**
 * Returns the options with which `claimBlobs` takes over. `isLocked` means that the data directory's lock
 * covers the blobs. The error is one line for the operator.
 */
export async function prepareTakeOver(
  env: Env,
  deps: ClaimDeps,
  claimant: ClaimOptions,
  { isLocked = false } = {},
): Promise<Result<ClaimOptions, string>> {
  await judgeStore(env, deps.store, claimant.location, claimant);
  const listed = await deps.claims.list();
  const ownership = await readBlobOwnership(deps.store);
  const own = ownClaims(claimant, ownership, listed);
  const foreign = listed.filter((id) => !own.includes(id));
  if (foreign.length === 0) return ok(claimant);
  const code = takeOverCode(claimant.name, ownership, foreign);
  if (claimant.takeOverCode !== code && !(await holdsRecordedBlobs(deps))) {
    return err(
      `${claimant.name} has none of the sampled blobs of the metadata store; correct --store and ` +
        `--blobs. If they do belong together, add --blobs-take-over ${code}`,
    );
  }
  if (!isLocked && (await isReclaimed(env, deps, listed))) return err(inUseText(claimant.name));
  return ok({ ...claimant, takeOverCode: code });
}

async function holdsRecordedBlobs(deps: ClaimDeps): Promise<boolean> {
  const { size, found } = await sampleBlobs(deps);
  return size === 0 || found > 0;
}

async function isReclaimed(
  env: Env,
  { claims }: ClaimDeps,
  listed: readonly string[],
): Promise<boolean> {
  env.log.warn(`waiting ${silenceMs / 1000} s to check that no registry uses the blob store`);
  const probe = env.random.uuid();
  await claims.add(probe);
  try {
    for (const id of listed) await claims.remove(id);
    for (let waitedMs = 0; waitedMs < silenceMs; waitedMs += pollMs) {
      await env.clock.sleep(pollMs);
      if ((await claims.list()).some((id) => id !== probe)) return true;
    }
    return false;
  } finally {
    for (const id of listed) await claims.add(id);
    await claims.remove(probe);
  }
}

/** Releases before 0.5.0 do not claim their own blobs/, so the lock is checked if a link leads there. */
export async function checkLinkedBlobs({ path, blobs }: DataDirectory): Promise<string | null> {
  const parent = dirname(await realpath(blobs));
  if (parent === (await realpath(path))) return null;
  const lock = await lockInKernel(parent);
  if (lock.type === "held") lock.release();
  return lock.type === "busy" ? inUseText(blobs) : null;
}

/** Unlike the device number, this also shows a bind mount, such as a container's volume. */
export async function isMountPoint(path: string): Promise<boolean> {
  const mounts = await readFile("/proc/self/mountinfo", "utf8").catch(() => "");
  return mounts.includes(` ${(await realpath(path)).replaceAll(" ", "\\040")} `);
}

function inUseText(name: string): string {
  return `${name} is in use by a running registry; stop all registries that use it, or use a copy of it`;
}
