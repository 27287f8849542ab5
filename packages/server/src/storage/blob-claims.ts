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
// A copy is noticed in one of three ways. If the original has started since, the copy's claim is gone
// and it is refused. Otherwise, if its fingerprint differs, it leaves the old claim in place. If even
// the fingerprint was copied, it replaces the claim; a running original then writes a new one, and a
// stopped original is refused. A promoted standby that lacks the last claim starts, and leaves it in place.
// So does a database at a new address, which may be a physical clone, but only for a time (`addressesAfter`).

import { type Env, err, errorMessage, type Gauge, IoError, ok, type Result } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import type { BlobStore, ClaimList } from "@sampan/registry/blobs";
import {
  type BlobOwnership,
  type CurrentClaim,
  changeBlobOwnership,
  isInstalled,
  readBlobOwnership,
  sampleLocations,
} from "@sampan/registry/meta";
import {
  type Admission,
  addressesAfter,
  admit,
  advanceDoubt,
  type Claimant,
  claimId,
  type Findings,
  hasFailedOver,
  takeOverCode,
} from "./blob-claims.core.ts";

/** How soon a running registry notices that a copy has replaced its claim. */
export const checkIntervalMs = 10_000;
/** An attempt fails only if another registry of the same store starts at the same time. */
const attemptsMax = 50;
const retryPauseMsMax = 200;
/** Older IDs are forgotten, except the current one. A leftover with such an ID counts as foreign. */
const knownClaimsMax = 128;
export const sampleSize = 32;

export interface ClaimDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  readonly claims: ClaimList;
}

export interface ClaimOptions extends Claimant {
  readonly owner: string | null;
  readonly isShared: boolean;
}

export interface HeldClaim {
  /** Lists the claims. Throws `IoError` if that fails. */
  mayDelete(): Promise<boolean>;
  /** Like `mayDelete`, but a doubt about the database's address does not count. */
  isContested(): Promise<boolean>;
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
  const { place, owner, fingerprint, name, timeline } = options;
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    if (attempt > 0) await env.clock.sleep(env.random.int(retryPauseMsMax));
    const findings = await inspect(deps, options);
    if (findings === null) continue;
    const admitted = admit(options, findings);
    if (!admitted.ok) return admitted;
    const { current } = findings.ownership;
    const isConfirmed =
      current?.isConfirmed === true ||
      (options.isShared
        ? findings.sample.size > 0 || (await isNew(deps.store))
        : options.blobsFingerprint === undefined);
    const inherited = inheritedClaim(current, fingerprint);
    const id = claimId(options, env.random.uuid());
    const { isTakeOver } = admitted.value;
    const addresses = addressesAfter(options, current, { isTakeOver, nowMs: env.clock.now() });
    const isCopy = options.isCopy === true || (isTakeOver ? undefined : current?.isCopy);
    const claim = { id, place, owner, fingerprint, isConfirmed, inherited, isCopy, ...addresses };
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
    options.isShared && (current?.isConfirmed !== true || hasFailedOver(options, current));
  const locations = needsSample ? await sampleLocations(deps.store, sampleSize) : [];
  const stats = await Promise.all(locations.map((location) => deps.blobs.stat(location)));
  const sample = { size: stats.length, found: stats.filter((stat) => stat !== null).length };
  return { ownership, listed, sample };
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
  { replaced, foreign }: Omit<Admission, "isTakeOver">,
): Promise<boolean> {
  const expected = current?.id ?? null;
  const spared = next.doubt?.claims ?? [];
  const isNeeded = (id: string) => id === expected || spared.includes(id);
  const announced = await changeBlobOwnership(store, expected, (found) => ({
    ...found,
    claims: [next.id, ...found.claims].filter((id, at) => at < knownClaimsMax || isNeeded(id)),
  }));
  if (!announced.ok) return false;
  await claims.add(next.id);
  const committed = await changeBlobOwnership(store, expected, (found) => {
    const kept = found.claims.filter((id) => !foreign.includes(id));
    return { claims: [...new Set([next.id, ...replaced, ...kept])], current: next };
  });
  if (!committed.ok) return false;
  for (const id of replaced) if (!spared.includes(id)) await claims.remove(id);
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
  /** The last reason for not deleting that was logged. */
  let reported: string | null = null;
  let lastCode: string | null = null;

  function report(reason: string | null, code: string | null = null): void {
    lastCode = code;
    if (reason !== reported) {
      if (reason === null) env.log.info("blobs are deleted again", { place: name });
      else env.log.warn(`no blobs are deleted: ${reason}`);
    }
    reported = reason;
    paused.set(reason === null ? 0 : 1);
  }

  /** Makes this installation visible to the one that removed its claim, which then stops deleting. */
  async function reclaim({ current }: BlobOwnership, foreign: readonly string[]): Promise<void> {
    if (current === null || isReclaiming) return;
    isReclaiming = true;
    try {
      const next = { ...current, id: claimId(claimant, env.random.uuid()) };
      await replaceClaim(deps, current, next, { replaced: [], foreign });
    } finally {
      isReclaiming = false;
    }
  }

  /** The claims go before their record, so that a crash in between only repeats this. */
  async function advance(): Promise<void> {
    const before = own;
    const next = advanceDoubt(before, claimant.database, env.clock.now());
    if (next === null) return;
    const spared = next.doubt?.claims ?? [];
    const removed = before.doubt?.claims.filter((id) => !spared.includes(id)) ?? [];
    for (const id of removed) await deps.claims.remove(id);
    // The original's time to notice begins after the removal.
    const current = { ...before, ...advanceDoubt(before, claimant.database, env.clock.now()) };
    const ended = await changeBlobOwnership(deps.store, own.id, (found) => ({ ...found, current }));
    if (ended.ok) own = current;
  }

  function reportDoubt(untilMs: number): "doubted" {
    report(
      `the database has a new address, so it may be a clone whose original needs the blobs in ${name}. ` +
        `Deletions resume after ${new Date(untilMs).toISOString()}. If it is not a clone, you can ` +
        "instead run sampan store connect",
    );
    return "doubted";
  }

  async function examine(): Promise<"alone" | "doubted" | "contested"> {
    const listed = await deps.claims.list();
    if (listed.length === 0) {
      report(`this installation's claim is missing from ${name}; check it, then restart`);
      return "contested";
    }
    if (listed.length > 1 || listed[0] !== own.id || own.doubt !== undefined) {
      const ownership = await readBlobOwnership(deps.store);
      own = ownership.current ?? own;
      const foreign = listed.filter((id) => !ownership.claims.includes(id));
      if (foreign.length > 0) {
        if (foreign.length === listed.length) await reclaim(ownership, foreign);
        return reportForeign(takeOverCode(name, ownership, foreign));
      }
      await advance();
      if (own.doubt !== undefined) return reportDoubt(own.doubt.untilMs);
    }
    report(null);
    return "alone";
  }

  function reportForeign(code: string): "contested" {
    report(
      `${name} is also claimed by a copy of this installation, or by this one before a move or failover. ` +
        "When no other copy needs these blobs, stop the others and restart this registry once with " +
        `--blobs-take-over ${code}`,
      code,
    );
    return "contested";
  }

  async function check(): Promise<void> {
    try {
      await examine();
    } catch (error) {
      // The readiness probes already report a store that is down.
      const level = error instanceof IoError && error.code === "unavailable" ? "debug" : "warn";
      env.log[level]("cannot check the blob store's claims", { error: errorMessage(error) });
    }
  }

  const task = { intervalMs: checkIntervalMs, delayMs: checkIntervalMs, run: check };
  return {
    mayDelete: async () => (await examine()) === "alone",
    isContested: async () => (await examine()) === "contested",
    takeOverCode: () => lastCode,
    run: (signal) => runPeriodically(env.clock, task, signal),
  };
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
    isContested: () => claim.isContested(),
    async delete(location) {
      if (await claim.mayDelete()) await blobs.delete(location);
    },
    async deleteAll(locations) {
      if (await claim.mayDelete()) await blobs.deleteAll(locations);
    },
  };
}
