// Keeps copies of an installation from deleting each other's blobs. Every installation that uses a
// blob store has a claim in it: an empty object with a random name. Blobs are deleted only while
// the store lists no foreign claim. Every start replaces the installation's claim:
//
//   1. add the new ID to the metadata store's known claims
//   2. write the claim
//   3. make it the current claim in the metadata store, unless another registry was faster
//   4. delete the older claims
//
// After a crash at any step, the current claim exists and all leftovers are known, so the next start
// proceeds at once. No step needs a conditional write in the blob store.
//
// The verdict on copies (`judgeStore`) comes first. In a store that may be a copy, it makes the earlier
// claims foreign, until an administrator confirms the move. A copy whose original has started since finds
// its claim gone, and is refused. A disk snapshot at the original's location replaces the claim; a running
// original then writes a new one, and a stopped one is refused. A promoted standby that lacks the last
// claim leaves it in place.

import { type Env, err, errorMessage, type Gauge, IoError, ok, type Result } from "@sampan/env";
import { runPeriodically, waitAtMost } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import type { BlobStore, ClaimList } from "@sampan/registry/blobs";
import {
  type BlobOwnership,
  type CurrentClaim,
  changeBlobOwnership,
  dismissMove,
  isInstalled,
  judgeStore,
  type LeftClaims,
  readBlobOwnership,
  sampleLocations,
} from "@sampan/registry/meta";
import {
  type Admission,
  admit,
  type Claimant,
  claimId,
  type Findings,
  hasFailedOver,
  takeOverCode,
} from "./blob-claims.core.ts";

/** How soon a running registry notices that a copy has replaced its claim. */
export const checkIntervalMs = 10_000;
/** A running original has this long to notice that its claim was removed, and to write another. */
export const reclaimMs = 60_000;
/** A store that hangs delays a stop by this much. */
const lastCheckMsMax = 2_000;
/** An attempt fails only if another registry of the same store starts at the same time. */
const attemptsMax = 50;
const retryPauseMsMax = 200;
/** Older IDs are forgotten, except the current one. A leftover with such an ID counts as foreign. */
const knownClaimsMax = 128;
const sampleSize = 32;

export interface ClaimDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  readonly claims: ClaimList;
}

export interface ClaimOptions extends Claimant {
  readonly owner: string | null;
}

export interface HeldClaim {
  /** Lists the claims. Throws `IoError` if that fails. */
  mayDelete(): Promise<boolean>;
  /** Returns null unless the last listing had a foreign claim. */
  takeOverCode(): string | null;
  /** Checks periodically until the signal is aborted. */
  run(signal: AbortSignal): Promise<void>;
}

/** Returns why `claimBlobs` would refuse, or null. Writes nothing. */
export async function previewClaim(deps: ClaimDeps, options: ClaimOptions): Promise<string | null> {
  const findings = await inspect(deps, options);
  const admitted = findings === null ? null : admit(options, findings);
  return admitted?.ok === false ? admitted.error : null;
}

/** The error is one line for the operator. Throws if either store fails. */
export async function claimBlobs(
  env: Env,
  deps: ClaimDeps,
  options: ClaimOptions,
): Promise<Result<HeldClaim, string>> {
  const { place, owner, location, name, timeline } = options;
  const { fingerprint } = location;
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    if (attempt > 0) await env.clock.sleep(env.random.int(retryPauseMsMax));
    const findings = await inspect(deps, options);
    if (findings === null) continue;
    const admitted = admit(options, findings);
    if (!admitted.ok) return admitted;
    // A start that is refused must not mark the store, which may be the original's.
    if (await judgeStore(env, deps.store, location, options)) continue;
    const { current } = findings.ownership;
    const isConfirmed =
      current?.isConfirmed === true ||
      (options.location.isShared
        ? findings.sample.size > 0 || (await isNew(deps.store))
        : options.blobsFingerprint === undefined);
    const inherited = inheritedClaim(current, fingerprint);
    const id = claimId(options, env.random.uuid());
    const { isTakeOver } = admitted.value;
    const claim = { id, place, owner, fingerprint, isConfirmed, inherited };
    const next = timeline === undefined ? claim : { ...claim, timeline };
    if (!(await replaceClaim(deps, current, next, admitted.value))) continue;
    if (isTakeOver) env.log.warn("took over the blob store", { place: name });
    const held = holdClaim(env, deps, options, next);
    // Reports a foreign claim at once.
    await held.mayDelete();
    return ok(held);
  }
  return err(`cannot claim ${name}: the metadata store is too busy; start again`);
}

/** Returns null if another registry replaced the claim meanwhile. */
async function inspect(deps: ClaimDeps, options: ClaimOptions): Promise<Findings | null> {
  const before = await readBlobOwnership(deps.store);
  const listed = await deps.claims.list();
  // Read after the listing, so that it knows every listed claim of this installation.
  const ownership = await readBlobOwnership(deps.store);
  if (ownership.current?.id !== before.current?.id) return null;
  const { current } = ownership;
  const needsSample =
    options.location.isShared && (current?.isConfirmed !== true || hasFailedOver(options, current));
  const sample = needsSample ? await sampleBlobs(deps) : { size: 0, found: 0 };
  return { ownership, listed, sample };
}

export async function sampleBlobs({ store, blobs }: ClaimDeps): Promise<Findings["sample"]> {
  const locations = await sampleLocations(store, sampleSize);
  const stats = await Promise.all(locations.map((location) => blobs.stat(location)));
  return { size: stats.length, found: stats.filter((stat) => stat !== null).length };
}

async function isNew(store: Store): Promise<boolean> {
  const installed = await isInstalled(store);
  return installed.ok && !installed.value;
}

function inheritedClaim(
  current: CurrentClaim | null,
  fingerprint: string,
): CurrentClaim["inherited"] {
  if (current === null) return null;
  if (current.fingerprint === fingerprint) return current.inherited;
  return { id: current.id, fingerprint: current.fingerprint };
}

/** Runs steps 1 to 4. Returns false if the caller must inspect the stores again. */
async function replaceClaim(
  { store, claims }: ClaimDeps,
  current: CurrentClaim | null,
  next: CurrentClaim,
  { replaced, foreign, isTakeOver }: Admission,
): Promise<boolean> {
  const expected = current?.id ?? null;
  const announced = await changeBlobOwnership(store, expected, (found) => ({
    ...found,
    claims: [next.id, ...found.claims].filter((id, at) => at < knownClaimsMax || id === expected),
  }));
  if (!announced.ok) return false;
  await claims.add(next.id);
  let removed = replaced;
  const committed = await changeBlobOwnership(store, expected, (found) => {
    const spared = found.current?.doubt?.claims.filter((id) => replaced.includes(id)) ?? [];
    removed = isTakeOver ? replaced : replaced.filter((id) => !spared.includes(id));
    const own = [
      next.id,
      ...removed,
      ...found.claims.filter((id) => !foreign.includes(id) && !spared.includes(id)),
    ];
    const claims = [...spared, ...(found.left?.claims.filter((id) => foreign.includes(id)) ?? [])];
    const isLeft = !isTakeOver && (claims.length > 0 || found.left?.isReleased === true);
    return {
      claims: [...new Set(own)],
      current: next,
      left: isLeft ? { ...found.left, claims } : undefined,
    };
  });
  if (!committed.ok) return false;
  for (const id of removed) await claims.remove(id);
  return true;
}

export function deletionPausedGauge(env: Env): Gauge {
  return env.metrics.gauge("sampan_blob_deletion_paused", {
    help: "1 while no blobs are deleted because another installation may need them, else 0.",
  });
}

function holdClaim(env: Env, deps: ClaimDeps, claimant: Claimant, first: CurrentClaim): HeldClaim {
  const { name } = claimant;
  const paused = deletionPausedGauge(env);
  let own = first;
  let isReclaiming = false;
  /** False if the last read of the record had no left claims. */
  let mayHaveLeft = true;
  /** The last reason for not deleting that was logged. */
  let reported: string | null = null;
  let lastCode: string | null = null;

  /** Returns true if there is no reason. */
  function report(reason: string | null, code: string | null = null): boolean {
    lastCode = code;
    if (reason !== reported) {
      if (reason === null) env.log.info("blobs are deleted again", { place: name });
      else env.log.warn(`no blobs are deleted: ${reason}`);
    }
    reported = reason;
    paused.set(reason === null ? 0 : 1);
    return reason === null;
  }

  /** Makes this installation visible to the one that removed its claim, which then stops deleting. */
  async function reclaim({ current }: BlobOwnership, foreign: readonly string[]): Promise<void> {
    if (current === null || isReclaiming) return;
    isReclaiming = true;
    try {
      const next = { ...current, id: claimId(claimant, env.random.uuid()) };
      await replaceClaim(deps, current, next, { replaced: [], foreign, isTakeOver: false });
    } finally {
      isReclaiming = false;
    }
  }

  /** Returns true when it is done. The claims go before their record, so a crash only repeats this. */
  async function release(left: LeftClaims, listed: readonly string[]): Promise<boolean> {
    for (const id of listed) await deps.claims.remove(id);
    const nowMs = env.clock.now();
    const isRemoved = listed.length === 0 && left.removedMs !== undefined;
    // A removal that lies ahead was recorded under a wrong clock.
    if (isRemoved && Math.abs(nowMs - left.removedMs) < reclaimMs) return false;
    const next = isRemoved ? undefined : { ...left, removedMs: nowMs };
    const changed = await changeBlobOwnership(deps.store, own.id, (found) =>
      found.left?.isReleased ? { ...found, left: next } : found,
    );
    return changed.ok && isRemoved;
  }

  async function mayDelete(): Promise<boolean> {
    const listed = await deps.claims.list();
    if (listed.length === 0) {
      return report(`this installation's claim is missing from ${name}; check it, then restart`);
    }
    if (listed.length === 1 && listed[0] === own.id && !mayHaveLeft) return report(null);
    await dismissMove(deps.store, claimant.location);
    const ownership = await readBlobOwnership(deps.store);
    const { left } = ownership;
    own = ownership.current ?? own;
    mayHaveLeft = left !== undefined;
    const foreign = listed.filter((id) => !ownership.claims.includes(id));
    const areLeft = foreign.every((id) => left?.claims.includes(id));
    if (foreign.length === listed.length) {
      // A registry of this store may be between its verdict and its claim.
      if (!areLeft || left?.isReleased) await reclaim(ownership, foreign);
    } else if (areLeft && left?.isReleased) {
      const isDone = await release(left, foreign);
      return report(isDone ? null : `checking for a minute that no other registry uses ${name}`);
    }
    if (foreign.length === 0) return report(null);
    const code = takeOverCode(name, ownership, foreign);
    return report(
      `${name} is also claimed by a copy of this installation, or by this one before a move or failover. ` +
        "When no other copy needs these blobs, stop the others. After a move, run sampan store connect; " +
        `otherwise restart this registry once with --blobs-take-over ${code}`,
      code,
    );
  }

  async function check(step: () => Promise<boolean>): Promise<void> {
    try {
      await step();
    } catch (error) {
      // The readiness probes already report a store that is down.
      const level = error instanceof IoError && error.code === "unavailable" ? "debug" : "warn";
      env.log[level]("cannot check the blob store's claims", { error: errorMessage(error) });
    }
  }

  async function run(signal: AbortSignal): Promise<void> {
    const timing = { intervalMs: checkIntervalMs, delayMs: checkIntervalMs };
    await runPeriodically(env.clock, { ...timing, run: () => check(mayDelete) }, signal);
    if (!claimant.location.isShared) return;
    // A rolling restart may stop the last registry at the old address before its next check.
    const dismissing = check(() => dismissMove(deps.store, claimant.location));
    await waitAtMost(env, lastCheckMsMax, dismissing);
  }

  return { mayDelete, takeOverCode: () => lastCode, run };
}

/** Returns a store that skips deletions while another installation may need the bytes. */
export function guardDeletions(blobs: BlobStore, claim: HeldClaim): BlobStore {
  return {
    ...(blobs.provider === undefined ? {} : { provider: blobs.provider }),
    ...(blobs.isRemote === undefined ? {} : { isRemote: blobs.isRemote }),
    ...(blobs.createAt === undefined ? {} : { createAt: blobs.createAt.bind(blobs) }),
    sideFiles: blobs.sideFiles,
    create: () => blobs.create(),
    open: (location) => blobs.open(location),
    stat: (location) => blobs.stat(location),
    body: (location, range) => blobs.body(location, range),
    list: (after, limit) => blobs.list(after, limit),
    space: () => blobs.space(),
    mayDelete: () => claim.mayDelete(),
    isContested: async () => !(await claim.mayDelete()),
    async delete(location) {
      if (await claim.mayDelete()) await blobs.delete(location);
    },
    async deleteAll(locations) {
      if (await claim.mayDelete()) await blobs.deleteAll(locations);
    },
  };
}
