// Watches the lazy reads of this node's clients. When a container starts, it fetches what earlier
// starts read, and reports this one to the supernodes. Nothing here can fail a client's read.

import type { IncomingHttpHeaders } from "node:http";
import { type Env, errorCode, errorMessage, type Timer } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { ByteRange, Digest } from "@sampan/oci/model";
import type { PieceStore } from "../../pieces/piece-store.ts";
import { createWideController } from "../../preheat/task.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import { limitStart, type RecordedStart } from "../../wire/start-messages.ts";
import type { Access } from "../access/access.ts";
import type { Permission } from "../access/permissions.ts";
import type { Downloads } from "../downloads/downloads.ts";
import { follow } from "../signals.ts";
import { type OpenLayer, ReadAhead } from "./read-ahead.ts";
import type { RemoteStarts } from "./remote-starts.ts";
import { beginsMount, pauseMs, StartTrace } from "./start-trace.ts";

export interface StartsDeps {
  readonly downloads: Pick<Downloads, "open" | "want" | "close">;
  readonly remote: Pick<RemoteStarts, "find" | "report">;
  readonly access: Pick<Access, "find">;
  readonly store: Pick<PieceStore, "list">;
}

/** An authorized GET of a blob. It has no ranges if it reads all of it. */
export interface WatchedRead {
  readonly headers: IncomingHttpHeaders;
  readonly wanted: BlobRequest;
  readonly permission: Permission;
  readonly ranges: readonly ByteRange[];
}

interface Start {
  readonly trace: StartTrace;
  /** The latest request, whose credential is used for the reports. */
  wanted: BlobRequest;
  /** The layers whose record has been asked for. */
  readonly lookedUp: Set<Digest>;
  /** The layers without a record. They are reported during the start, for the nodes close behind. */
  readonly unrecorded: Set<Digest>;
  /** The size of each layer's last report. */
  readonly reported: Map<Digest, number>;
  readonly deadline: Timer;
  reads: number;
  pause: Timer | null;
  nextReport: Timer | null;
}

/** Further concurrent starts, and further layers of one, are not recorded or read ahead. */
const startsMax = 64;
const layersMax = 256;
/** A start and its reading ahead end after this long. */
const startMsMax = 120_000;
const reportEveryMs = 1_000;
const seenLayersMax = 4_096;

export class Starts {
  readonly #env: Env;
  readonly #deps: StartsDeps;
  readonly #signal: AbortSignal;
  /** By repository, since a request for a blob does not name its image. */
  readonly #running = new Map<string, Start>();
  readonly #seen = new BoundedCache<Digest, true>({ max: seenLayersMax });
  readonly #readAhead = new ReadAhead();

  /** `signal` aborts when the agent stops. */
  constructor(env: Env, deps: StartsDeps, signal: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    const stopped = createWideController();
    follow(stopped, signal);
    this.#signal = stopped.signal;
    signal.addEventListener("abort", () => {
      for (const start of this.#running.values()) this.#end(start);
    });
  }

  /** The caller calls the result once, when the response has ended. */
  watch(read: WatchedRead): () => void {
    if (this.#signal.aborted || !isLazyRead(read)) return () => undefined;
    const { permission, ranges, wanted } = read;
    const ended = this.#readAhead.noteRead(wanted.digest, permission.bytes, ranges);
    const start = this.#startOf(read);
    if (start === null) return ended;
    start.wanted = wanted;
    start.reads++;
    start.pause?.cancel();
    for (const range of ranges) start.trace.read(wanted.digest, range);
    if (start.trace.isFirstUse(wanted.digest) && !start.lookedUp.has(wanted.digest)) {
      start.lookedUp.add(wanted.digest);
      this.#inBackground(wanted, this.#fetchRecorded(start, read));
    }
    return () => {
      ended();
      start.reads--;
      if (this.#running.get(keyOf(wanted)) === start) this.#readEnded(start);
    };
  }

  /** Returns the repository's running start, to which it adds the layer if its use begins. */
  #startOf({ permission: { bytes, ticket }, ranges, wanted }: WatchedRead): Start | null {
    const { digest } = wanted;
    const running = this.#running.get(keyOf(wanted)) ?? null;
    if (ticket === null || running?.trace.has(digest)) return running;
    const isCold = !this.#seen.get(digest) && !this.#hasPieces(digest);
    this.#seen.set(digest, true);
    if (!isCold && !ranges.some((range) => beginsMount(range, bytes))) return running;
    if (running === null && this.#running.size === startsMax) return null;
    const start = running ?? this.#begin(wanted);
    if (start.trace.layerCount < layersMax) start.trace.add(digest, bytes, isCold);
    return start;
  }

  #hasPieces(digest: Digest): boolean {
    return this.#deps.store.list().some((blob) => blob.digest === digest && blob.pieces > 0);
  }

  #begin(wanted: BlobRequest): Start {
    const start: Start = {
      trace: new StartTrace(),
      wanted,
      lookedUp: new Set(),
      unrecorded: new Set(),
      reported: new Map(),
      deadline: this.#env.clock.timer(startMsMax, () => this.#finish(start)),
      reads: 0,
      pause: null,
      nextReport: null,
    };
    this.#running.set(keyOf(wanted), start);
    return start;
  }

  #readEnded(start: Start): void {
    const { clock } = this.#env;
    start.nextReport ??= clock.timer(reportEveryMs, () => {
      start.nextReport = null;
      this.#report(start, (digest) => start.unrecorded.has(digest));
    });
    if (start.reads > 0) return;
    start.pause = clock.timer(pauseMs, () => {
      if (start.trace.pause()) this.#finish(start);
      else this.#report(start, () => true);
    });
  }

  #finish(start: Start): void {
    this.#end(start);
    this.#report(start, () => true);
  }

  #end(start: Start): void {
    for (const timer of [start.deadline, start.pause, start.nextReport]) timer?.cancel();
    this.#running.delete(keyOf(start.wanted));
  }

  #report(start: Start, isDue: (digest: Digest) => boolean): void {
    for (const [digest, recorded] of start.trace.result()) {
      const size = recorded.pieces.length + recorded.prefetchPieces;
      if (!isDue(digest) || start.reported.get(digest) === size) continue;
      start.reported.set(digest, size);
      const wanted = { ...start.wanted, digest };
      this.#inBackground(wanted, this.#send(wanted, recorded));
    }
  }

  /** The ticket of the layer's last read may have expired. */
  async #send(wanted: BlobRequest, recorded: RecordedStart): Promise<void> {
    const permission = await this.#deps.access.find(wanted, this.#signal);
    const ticket = permission.ok ? permission.value.ticket : null;
    if (ticket !== null) this.#deps.remote.report({ ...wanted, ticket }, recorded);
  }

  async #fetchRecorded(start: Start, { permission, ranges, wanted }: WatchedRead): Promise<void> {
    const { downloads, remote } = this.#deps;
    const { bytes, ticket } = permission;
    const [range] = ranges;
    if (ticket === null || range === undefined) return;
    const found = await remote.find({ ...wanted, ticket }, this.#signal);
    if (!found?.isOwn) start.unrecorded.add(wanted.digest);
    if (found === null) return;
    const download = await downloads.open(wanted, permission, { range });
    const { membership } = download;
    const layer: OpenLayer = {
      digest: wanted.digest,
      bytes,
      has: (piece) => membership.held.have.has(piece),
      async fetch(piece, signal) {
        await downloads.want(download, [{ first: piece, count: 1 }]);
        await membership.wait(piece, signal, { isAhead: true });
      },
    };
    const late = createWideController();
    const following = follow(late, this.#signal);
    const timer = this.#env.clock.timer(startMsMax, () => late.abort());
    try {
      // The snapshotter asks for its prefetch at once, so that is left to it.
      await this.#readAhead.fetch(layer, limitStart(found, bytes).pieces, late.signal);
    } finally {
      timer.cancel();
      following.stop();
      downloads.close(download);
    }
  }

  #inBackground({ digest }: BlobRequest, work: Promise<void>): void {
    void work.catch((error: unknown) => {
      if (this.#signal.aborted) return;
      // An error without a code is a bug and ends the process.
      if (errorCode(error) === null) throw error;
      const fields = { digest, reason: errorMessage(error) };
      this.#env.log.debug("cannot use or update the recorded start of a layer", fields);
    });
  }
}

function keyOf({ registry, repository }: BlobRequest): string {
  return `${registry.toLowerCase()}/${repository}`;
}

/**
 * Runtimes send `bytes=N-` to resume a pull. podman, CRI-O and skopeo send the version of the API with
 * every request, and their partial pulls read whichever files the node lacks.
 */
function isLazyRead({ headers, permission, ranges }: WatchedRead): boolean {
  if (headers["docker-distribution-api-version"] !== undefined) return false;
  if (/^(containers|cri-o|skopeo|buildah|libpod)\//i.test(headers["user-agent"] ?? ""))
    return false;
  const isPart = ranges.every(({ start, end }) => start < end && end - start < permission.bytes);
  return isPart && ranges.length > 0 && !/-\s*$/.test(headers.range ?? "");
}
