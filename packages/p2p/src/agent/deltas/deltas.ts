// Puts a layer into the cache by rebuilding it from an earlier version and a delta, if that is quicker than
// downloading it. The caller then opens the layer as it would any other, so the usual rules of access apply,
// and after any failure here it is simply downloaded.

import type { DeltaCodec, Scratch } from "@sampan/delta";
import { blobBytesMin, savedMs } from "@sampan/delta/choice";
import {
  type Counter,
  type Env,
  errorCode,
  errorMessage,
  IoError,
  withAnySignal,
} from "@sampan/env";
import { SingleFlight, unlessAborted } from "@sampan/env/async";
import { type Digest, pieceCount, pieceRange } from "@sampan/oci/model";
import type { Exchange } from "../../exchange/exchange.ts";
import type { PieceStore } from "../../pieces/piece-store.ts";
import { contentOf, type LoadCodec } from "../../pieces/whole-blobs.ts";
import { EarlierImages } from "../../source/earlier-images.ts";
import type { PublicContent } from "../../source/public-content.ts";
import { deltaBasesMax } from "../../wire/delta-messages.ts";
import type { BlobRequest, MessageOf } from "../../wire/messages.ts";
import type { Access } from "../access/access.ts";
import type { Permission } from "../access/permissions.ts";
import type { Download } from "../downloads/download.ts";
import type { Downloads } from "../downloads/downloads.ts";
import type { Manifests } from "../mirror/manifests.ts";
import type { Pulls } from "../pulls/pulls.ts";
import type { Supernodes } from "../supernodes/supernodes.ts";

export interface DeltasDeps {
  readonly loadCodec: LoadCodec;
  readonly publicContent: Pick<PublicContent, "findManifests">;
  readonly access: Pick<Access, "find" | "renew">;
  readonly downloads: Pick<Downloads, "find" | "open" | "close" | "adopt" | "leave">;
  readonly store: Pick<PieceStore, "find" | "list" | "usage">;
  readonly supernodes: Pick<Supernodes, "findDelta" | "ownerOf">;
  readonly pulls: Pick<Pulls, "rebuilt">;
  readonly exchange: Pick<Exchange, "downloadBytesPerMs" | "slowdown">;
}

interface Plan {
  readonly wanted: BlobRequest;
  readonly size: number;
  readonly bases: readonly Digest[];
  readonly linkBytesPerMs: number;
  readonly slowdown: number;
}

type FoundDelta = MessageOf<"delta-found">;
type Outcome = "rebuilt" | "declined" | "failed";

/** No core rebuilds more, so on a faster link the codec is not even loaded. */
const rebuiltBytesPerMsMax = 100_000;
/** The client gets no byte meanwhile, and containerd ends a pull after 5 minutes without progress. */
const attemptMsMax = 200_000;
/** If no piece of the delta arrives for this long, the layer is downloaded instead. */
const stallMs = 15_000;

export class Deltas {
  readonly #env: Env;
  readonly #deps: DeltasDeps;
  readonly #images: EarlierImages;
  readonly #attempts = new SingleFlight<string, Outcome>();
  /** The layer and the base behind the request for each delta, for the renewal of its ticket. */
  readonly #queries = new WeakMap<BlobRequest, Pick<Plan, "wanted" | "bases">>();
  readonly #outcomes: Counter;
  readonly #saved: Counter;

  constructor(env: Env, deps: DeltasDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#images = new EarlierImages(deps.publicContent);
    this.#outcomes = env.metrics.counter("sampan_agent_deltas_total", {
      help: "Layers for which the agent has considered a delta, by outcome: rebuilt, declined or failed.",
      labels: ["outcome"],
    });
    this.#saved = env.metrics.counter("sampan_agent_delta_saved_bytes_total", {
      help: "The size of the layers that the agent has rebuilt, less the size of their deltas.",
    });
  }

  /** Returns manifests whose layers are remembered as bases. */
  watching(manifests: Manifests): Manifests {
    return {
      find: async (wanted, signal) => {
        const found = await manifests.find(wanted, signal);
        if (found.ok) this.#images.add(wanted, found.value);
        return found;
      },
    };
  }

  /** Call it before opening a whole layer, with the permission that it returns. Rejects only on an abort. */
  async prepare(
    wanted: BlobRequest,
    permission: Permission,
    signal: AbortSignal,
  ): Promise<Permission> {
    const plan = this.#plan(wanted, permission);
    if (plan === null) return permission;
    const key = `${wanted.registry} ${wanted.digest}`;
    const outcome = await this.#attempts.runUnlessAborted(key, signal, (until) =>
      this.#attempt(plan, until),
    );
    // The ticket may have expired, and only a proven one spares the registry a proof for the stored layer.
    const { access } = this.#deps;
    const asking =
      outcome === "rebuilt" ? access.renew(wanted, signal) : access.find(wanted, signal);
    const fresh = await asking.catch(() => null);
    signal.throwIfAborted();
    return fresh?.ok && fresh.value.bytes === permission.bytes ? fresh.value : permission;
  }

  /** Returns a new ticket for a delta that is being downloaded, or null. */
  async renew(delta: BlobRequest, signal: AbortSignal): Promise<Uint8Array | null> {
    const query = this.#queries.get(delta);
    const found = query && (await this.#ask(query, 0, signal));
    return found?.id === delta.digest ? found.ticket : null;
  }

  /** Returns null if the layer should be downloaded without any request for a delta. */
  #plan(wanted: BlobRequest, { bytes: size, ticket }: Permission): Plan | null {
    const { downloads, exchange, store, supernodes } = this.#deps;
    if (ticket === null || size < blobBytesMin || downloads.find(wanted.digest)) return null;
    // An unmeasured link may be a fast one, and the whole layer measures it.
    const linkBytesPerMs = exchange.downloadBytesPerMs ?? null;
    const slowdown = exchange.slowdown ?? 1;
    if (linkBytesPerMs === null || linkBytesPerMs >= rebuiltBytesPerMsMax / slowdown) return null;
    const ranked = this.#images.find(wanted)?.bases ?? [];
    if (ranked.length === 0 || size > store.usage.bytesMax) return null;
    if (!supernodes.ownerOf(wanted.digest)?.link?.supports("deltas")) return null;
    const cached = store.list();
    if (cached.some(({ digest, pieces }) => digest === wanted.digest && pieces > 0)) return null;
    const complete = new Set(cached.flatMap(({ digest, proved }) => (proved ? digest : [])));
    const bases = ranked.filter((base) => complete.has(base)).slice(0, deltaBasesMax);
    return bases.length === 0 ? null : { wanted, size, bases, linkBytesPerMs, slowdown };
  }

  async #attempt(plan: Plan, signal: AbortSignal): Promise<Outcome> {
    const { clock, log } = this.#env;
    const late = new AbortController();
    const timer = clock.timer(attemptMsMax, () =>
      late.abort(new IoError("stalled", `it took more than ${attemptMsMax} ms`)),
    );
    let outcome: Outcome = "failed";
    try {
      outcome = await withAnySignal([signal, late.signal], (until) => this.#rebuild(plan, until));
    } catch (error) {
      signal.throwIfAborted();
      log[errorCode(error) === null ? "error" : "warn"](
        "cannot rebuild a layer from a delta; downloading the whole layer",
        { digest: plan.wanted.digest, reason: errorMessage(error) },
      );
    } finally {
      timer.cancel();
    }
    this.#outcomes.add(1, { outcome });
    const { linkBytesPerMs, slowdown, wanted } = plan;
    log.debug("considered a delta", { digest: wanted.digest, outcome, linkBytesPerMs, slowdown });
    return outcome;
  }

  async #rebuild(plan: Plan, signal: AbortSignal): Promise<Outcome> {
    const { downloads, loadCodec, pulls } = this.#deps;
    const { linkBytesPerMs, size, slowdown, wanted } = plan;
    const codec = await loadCodec();
    /** Returns how long it pays to wait for a delta of this size. */
    const spareMs = (deltaBytes?: number): number => {
      const applyMs = codec.applyMs(size) * slowdown;
      const fitsMs = attemptMsMax / 2 - applyMs - (deltaBytes ?? 0) / linkBytesPerMs;
      return Math.min(savedMs({ size, deltaBytes, linkBytesPerMs, applyMs }), fitsMs);
    };
    if (spareMs() <= 0) return "declined";
    const found = await this.#ask(plan, Math.ceil(spareMs()), signal);
    if (found === null || spareMs(found.bytes) <= 0) return "declined";
    // A reader of ranges may have opened the layer meanwhile.
    if (downloads.find(wanted.digest)) return "declined";
    using layer = await this.#apply(codec, { ...plan, found }, signal);
    if (!(await downloads.adopt(wanted.digest, layer))) return "declined";
    const savedBytes = size - found.bytes;
    this.#saved.add(savedBytes);
    pulls.rebuilt(wanted.digest, found.id, savedBytes);
    return "rebuilt";
  }

  async #ask(
    { bases, wanted }: Pick<Plan, "wanted" | "bases">,
    waitMs: number,
    signal: AbortSignal,
  ): Promise<FoundDelta | null> {
    const { credential, digest, registry, repository } = wanted;
    const query = { credential, digest, registry, repository, bases, waitMs };
    const found = await this.#deps.supernodes.findDelta(query, signal);
    return found?.ok && bases.includes(found.value.base) ? found.value : null;
  }

  /** Downloads the delta, and returns the layer once its digest is verified. */
  async #apply(
    codec: DeltaCodec,
    { found, size, wanted }: Plan & { readonly found: FoundDelta },
    signal: AbortSignal,
  ): Promise<Scratch> {
    const { downloads, store } = this.#deps;
    using stack = new DisposableStack();
    const base = await store.find(found.base);
    stack.defer(() => base?.release());
    if (!base?.proved) throw new IoError("forgotten", `the base ${found.base} has left the node`);
    const request = { ...wanted, digest: found.id };
    this.#queries.set(request, { wanted, bases: [found.base] });
    const permission = { bytes: found.bytes, ticket: found.ticket, content: null };
    const download = await downloads.open(request, permission);
    stack.defer(() => downloads.close(download));
    const baseContent = await contentOf(codec, base, stack);
    await untilComplete(download, signal);
    // This handle keeps the file open even if the node leaves the delta's swarm.
    const delta = await store.find(found.id);
    stack.defer(() => delta?.release());
    if (delta === null) throw new IoError("forgotten", "the delta has left the cache");
    const inputs = { base: baseContent, delta: await contentOf(codec, delta, stack) };
    const applied = await codec.apply({ ...inputs, digest: wanted.digest, size }, signal);
    if (applied.ok) return applied.value;
    if (applied.error.code === "corrupt") {
      delta.forget();
      downloads.leave(download);
    }
    throw new IoError("corrupt", applied.error.message);
  }
}

/** Throws like `Download.read`. */
async function untilComplete(download: Download, signal: AbortSignal): Promise<void> {
  const buffer = { into: new Uint8Array(1), stallMs };
  for (let piece = 0; piece < pieceCount(download.bytes); piece++) {
    // Reading one byte waits for the piece, and repairs it if the stored copy is corrupt.
    const { start } = pieceRange(download.bytes, piece);
    await download.read({ start, end: start + 1 }, buffer, signal);
  }
  if (!(await unlessAborted(download.membership.complete, signal)))
    throw new IoError("left", "the download of the delta has ended");
}
