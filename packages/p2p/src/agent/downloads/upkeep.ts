// The agent's periodic tasks: renew tickets, stop downloads without readers, report progress to the
// supernodes, seed cached blobs after startup, and keep the disk's reserve free.

import { setMaxListeners } from "node:events";
import { type Env, errorMessage } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import { ticketLifeMs } from "../../identity/identity.ts";
import type { PieceStore } from "../../pieces/piece-store.ts";
import { runShrinking } from "../../pieces/shrinking.ts";
import { isDeltaId } from "../../wire/delta-id.ts";
import { isFileId } from "../../wire/file-id.ts";
import type { Access } from "../access/access.ts";
import type { Deltas } from "../deltas/deltas.ts";
import { verifyingMs } from "../ranges/piece-lists.ts";
import type { Standby } from "../standby/standby.ts";
import type { Supernodes } from "../supernodes/supernodes.ts";
import type { Download } from "./download.ts";
import type { Downloads } from "./downloads.ts";
import type { Segments } from "./segments.ts";

export interface UpkeepDeps {
  readonly downloads: Downloads;
  readonly standby: Pick<Standby, "keeps">;
  readonly store: Pick<PieceStore, "list" | "shrink">;
  readonly access: Pick<Access, "renew">;
  readonly deltas?: Pick<Deltas, "renew"> | undefined;
  readonly segments: Pick<Segments, "renew">;
  readonly supernodes: Pick<Supernodes, "connections" | "reachable">;
}

const tickMs = 1_000;
/** How long a download without readers continues, in case the runtime reconnects. */
const lingerMs = 10_000;
/** A download missing at most this fraction gets `finishMs` to complete for later readers. */
const finishShare = 0.25;
const finishMs = 120_000;
/** Retry interval for a failed ticket request. */
const retryMs = 5_000;
/** Seeding starts at a random time in this window, because agents may all boot together. */
const offerSpreadMs = 5_000;
const offersPerTick = 50;

/** Runs until the signal aborts. */
export async function runUpkeep(env: Env, deps: UpkeepDeps, signal: AbortSignal): Promise<void> {
  // Each stalled download has a request for a ticket that listens.
  setMaxListeners(0, signal);
  await Promise.all([
    runTicks(env, deps, signal),
    seedCachedBlobs(env, deps, signal),
    runShrinking(env, deps.store, (digest) => deps.downloads.release(digest), signal),
  ]);
}

async function runTicks(env: Env, deps: UpkeepDeps, signal: AbortSignal): Promise<void> {
  /** The total traffic of each download that the supernodes have been sent. */
  const reported = new WeakMap<Download, number>();
  while (await sleeps(env, tickMs, signal)) {
    const now = env.clock.monotonic();
    for (const download of deps.downloads) {
      if (isAbandoned(download, now)) {
        deps.downloads.leave(download);
        // A layer that was read in ranges stays shared, without its demands and reserved space.
        if (download.notes !== null) void offer(env, deps, download.membership.held.digest);
      } else {
        const moves = report(deps, download, reported);
        if (isTicketDue(deps, { download, moves }, now)) {
          void renewTicket(env, deps, download, signal);
        }
      }
    }
    deps.downloads.trim();
  }
}

function isAbandoned(download: Download, now: number): boolean {
  const { listDelayedAtMs, phase, readers } = download.state;
  if (phase.type === "complete" || readers > 0) return false;
  if (phase.type === "ranges") {
    const { held, pendingPieces } = download.membership;
    // The pieces of ranges that were passed through arrive with the list.
    const waitMs = listDelayedAtMs === null ? lingerMs : verifyingMs;
    return now - download.idleSince > waitMs && (pendingPieces > 0 || held.have.count === 0);
  }
  if (phase.purpose === "verify") return now - download.idleSince > verifyingMs;
  const isNear = download.missingBytes <= download.bytes * finishShare;
  const idleTimeoutMs = isNear ? finishMs : lingerMs;
  return now - download.idleSince > idleTimeoutMs;
}

interface Seen {
  readonly download: Download;
  /** True if there was traffic since the last tick. */
  readonly moves: boolean;
}

/**
 * A ticket is also due if a reader is stalled. The request detects a hung supernode, and the agent
 * then goes back to source immediately.
 */
function isTicketDue(
  { standby, supernodes }: UpkeepDeps,
  { download, moves }: Seen,
  now: number,
): boolean {
  if (download.isComplete || !supernodes.reachable || standby.keeps(download)) return false;
  if (download.isPartial && download.readers === 0) {
    // One more ticket is a proven one if the supernode has verified the digest since.
    const activeMs = download.membership.isProvisional ? ticketLifeMs : lingerMs;
    if (now - download.idleSince > activeMs) return false;
  }
  const { askedAtMs, renewAtMs } = download.state.ticket;
  if (now >= renewAtMs) return true;
  return !moves && download.readers > 0 && now >= askedAtMs + retryMs;
}

async function renewTicket(
  env: Env,
  { access, deltas, downloads, segments }: UpkeepDeps,
  download: Download,
  signal: AbortSignal,
): Promise<void> {
  const { wanted } = download;
  if (wanted === null) return;
  download.dispatch({ type: "ticket-asked", nowMs: env.clock.monotonic(), retryMs });
  try {
    if (isFileId(wanted.digest)) {
      const owner = deltas !== undefined && isDeltaId(wanted.digest) ? deltas : segments;
      const ticket = await owner.renew(wanted, signal);
      // The missing pieces of a changed file will never arrive.
      if (ticket === "changed") downloads.discard(download);
      else if (ticket !== null) download.takeTicket(ticket);
      return;
    }
    const answer = await access.renew({ ...wanted, isPart: download.isPartial }, signal);
    if (answer.ok) downloads.takePermission(download, answer.value);
  } catch (error) {
    env.log.debug("cannot renew the ticket", {
      digest: wanted.digest,
      reason: errorMessage(error),
    });
  }
}

/** Reports progress for `sampan swarm status`. Returns false if nothing has changed. */
function report(
  { supernodes }: UpkeepDeps,
  download: Download,
  reported: WeakMap<Download, number>,
): boolean {
  const { peer, sent, source, supernode } = download.membership.traffic;
  const moved = peer + sent + source + supernode;
  if (moved === (reported.get(download) ?? 0)) return false;
  reported.set(download, moved);
  const trackerMessage = { fromPeers: peer, fromSupernode: supernode, fromSource: source, sent };
  for (const { link } of supernodes.connections) {
    if (link !== null) download.membership.send(link, { type: "progress", ...trackerMessage });
  }
  return true;
}

/** Seeds the most recently used blobs first, since peers are most likely to need those. */
async function seedCachedBlobs(env: Env, deps: UpkeepDeps, signal: AbortSignal): Promise<void> {
  const cached = deps.store
    .list()
    .filter(({ digest, pieces, proved }) => proved || (pieces > 0 && !isFileId(digest)))
    .filter(({ inUse, isBorrowed }) => !inUse && !isBorrowed);
  if (!(await sleeps(env, env.random.int(offerSpreadMs), signal))) return;
  const offered = cached.reverse().slice(0, deps.downloads.offeredMax);
  for (const [index, { digest }] of offered.entries()) {
    if (index % offersPerTick === offersPerTick - 1 && !(await sleeps(env, tickMs, signal))) return;
    await offer(env, deps, digest);
  }
}

async function offer({ log }: Env, { downloads }: UpkeepDeps, digest: Digest): Promise<void> {
  await downloads.offer(digest).catch((error: unknown) => {
    log.warn("cannot seed a cached blob", { digest, reason: errorMessage(error) });
  });
}

/** Returns false if the signal aborted. */
async function sleeps(env: Env, ms: number, signal: AbortSignal): Promise<boolean> {
  await env.clock.sleep(ms, signal).catch(() => undefined);
  return !signal.aborted;
}
