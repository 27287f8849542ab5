// Reads a layer from a Sampan registry as a delta, if the supernode has an earlier version and its link to
// the registry is slow. The swarm gets the rebuilt layer as if the registry had sent it.

import type { Scratch } from "@sampan/delta";
import { LinkMeter, savedMs } from "@sampan/delta/choice";
import {
  type Counter,
  type Env,
  errorCode,
  errorMessage,
  IoError,
  ok,
  withAnySignal,
} from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";
import type { PieceStore } from "../../pieces/piece-store.ts";
import { contentOf, type LoadCodec } from "../../pieces/whole-blobs.ts";
import { EarlierImages } from "../../source/earlier-images.ts";
import type { PublicContent } from "../../source/public-content.ts";
import type { Source } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { Swarms } from "../swarms/swarms.ts";

export interface OriginDeltasDeps {
  readonly source: Source;
  readonly loadCodec: LoadCodec;
  readonly pieces: Pick<PieceStore, "find" | "list">;
  readonly publicContent?: PublicContent | undefined;
  readonly swarms: () => Pick<Swarms, "admit">;
}

interface Plan {
  readonly size: number;
  readonly linkBytesPerMs: number;
  readonly applyMs: number;
  /** How long the registry may take to make the delta. */
  readonly spareMs: number;
}

/** The least recently used registry is measured again. */
const registriesMax = 256;
const triedMax = 4_096;
/** A read that is repeated within this time gets the layer itself. */
const triedMs = 600_000;
/** Agents get no piece meanwhile, and wait for the source for four minutes at most. */
const attemptMsMax = 120_000;

export class OriginDeltas {
  readonly source: Source;
  readonly #env: Env;
  readonly #deps: OriginDeltasDeps;
  readonly #images: EarlierImages;
  /** The links to the registries that offer deltas. */
  readonly #meters = new BoundedCache<string, LinkMeter>({ max: registriesMax });
  readonly #tried: BoundedCache<Digest, true>;
  readonly #saved: Counter;

  constructor(env: Env, deps: OriginDeltasDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#images = new EarlierImages(deps.publicContent);
    this.#tried = new BoundedCache({ clock: env.clock, max: triedMax, ttlMs: triedMs });
    this.#saved = env.metrics.counter("sampan_supernode_delta_saved_bytes_total", {
      help: "The size of the layers that the supernode has rebuilt, less the size of their deltas.",
    });
    const own: Partial<Source> = { find: this.#find, manifest: this.#manifest, read: this.#read };
    this.source = new Proxy(deps.source, {
      get: (source, name: keyof Source) => own[name] ?? source[name],
    });
  }

  /** A layer that may come as a delta is not requested early. */
  readonly #find: Source["find"] = async (wanted, signal, wholeBytes) => {
    const mayBeDelta = wholeBytes !== undefined && (await this.#plan(wanted, wholeBytes)) !== null;
    return await this.#deps.source.find(wanted, signal, mayBeDelta ? undefined : wholeBytes);
  };

  readonly #manifest: Source["manifest"] = async (wanted, signal) => {
    const found = await this.#deps.source.manifest(wanted, signal);
    if (!found.ok || !found.value.hasDeltas) return found;
    const { registry } = wanted;
    if (!this.#meters.has(registry)) this.#meters.set(registry, new LinkMeter(this.#env.clock));
    this.#images.add(wanted, found.value);
    return found;
  };

  readonly #read: Source["read"] = async (wanted, range, signal) => {
    const { source } = this.#deps;
    const meter = this.#meters.get(wanted.registry);
    if (meter === undefined) return await source.read(wanted, range, signal);
    const plan = range.start === 0 ? await this.#plan(wanted, range.end) : null;
    const layer = plan && (await this.#attempt(wanted, plan, signal));
    if (layer !== null) return ok(drained(layer));
    const read = await source.read(wanted, range, signal);
    return read.ok ? ok(metered(read.value, meter)) : read;
  };

  /** Returns null unless an earlier version of the layer is cached, and a delta could save time. */
  async #plan(wanted: BlobRequest, size: number): Promise<Plan | null> {
    const { bytesPerMs: linkBytesPerMs = null, slowdown = 1 } =
      this.#meters.get(wanted.registry) ?? {};
    const found = this.#images.find(wanted);
    if (linkBytesPerMs === null || found?.size !== size || this.#tried.has(wanted.digest))
      return null;
    if (this.#firstCached(found.bases) === undefined) return null;
    const codec = await this.#deps
      .loadCodec()
      .catch((error: unknown) => this.#logFailure(wanted, error));
    if (codec === null) return null;
    const applyMs = codec.applyMs(size) * slowdown;
    const spareMs = Math.min(
      savedMs({ size, linkBytesPerMs, applyMs }),
      attemptMsMax / 2 - applyMs,
    );
    return spareMs > 0 ? { size, linkBytesPerMs, applyMs, spareMs } : null;
  }

  #firstCached(layers: readonly Digest[]): Digest | undefined {
    const cached = this.#deps.pieces.list().filter(({ proved }) => proved);
    return layers.find((layer) => cached.some(({ digest }) => digest === layer));
  }

  #logFailure({ digest }: BlobRequest, error: unknown): null {
    this.#env.log[errorCode(error) === null ? "error" : "warn"](
      "cannot rebuild a layer from a delta; reading the whole layer from the upstream registry",
      { digest, reason: errorMessage(error) },
    );
    return null;
  }

  /** Returns null after any failure. */
  async #attempt(wanted: BlobRequest, plan: Plan, signal: AbortSignal): Promise<Scratch | null> {
    const { clock } = this.#env;
    this.#tried.set(wanted.digest, true);
    // This also closes the response of a delta that is not used.
    const over = new AbortController();
    const timer = clock.timer(attemptMsMax, () =>
      over.abort(new IoError("stalled", `it took more than ${attemptMsMax} ms`)),
    );
    try {
      return await withAnySignal([signal, over.signal], (until) =>
        this.#rebuild(wanted, plan, until).finally(() => over.abort()),
      );
    } catch (error) {
      signal.throwIfAborted();
      return this.#logFailure(wanted, error);
    } finally {
      timer.cancel();
    }
  }

  async #rebuild(wanted: BlobRequest, plan: Plan, signal: AbortSignal): Promise<Scratch | null> {
    const { loadCodec, pieces, source } = this.#deps;
    const { applyMs, linkBytesPerMs, size, spareMs } = plan;
    // The registry makes deltas only from the bases that it offers.
    const digest = this.#firstCached((await source.listBases?.(wanted, signal)) ?? []);
    if (digest === undefined || !(await this.#hasBase({ ...wanted, digest }, signal))) return null;
    const codec = await loadCodec();
    const request = { base: digest, size, waitMs: spareMs };
    const found = await source.readDelta?.(wanted, request, signal);
    if (!found || found.bytes / linkBytesPerMs + applyMs > attemptMsMax / 2) return null;
    if (savedMs({ size, deltaBytes: found.bytes, linkBytesPerMs, applyMs }) <= 0) return null;
    using stack = new DisposableStack();
    const delta = stack.use(await codec.spool(found.chunks, found.bytes));
    const base = await pieces.find(digest);
    stack.defer(() => base?.release());
    if (!base?.proved) throw new IoError("forgotten", `the base ${digest} has left the cache`);
    const inputs = { base: await contentOf(codec, base, stack), delta: delta.content };
    const applied = await codec.apply({ ...inputs, digest: wanted.digest, size }, signal);
    if (!applied.ok) throw new IoError("corrupt", applied.error.message);
    this.#saved.add(size - delta.size);
    return applied.value;
  }

  /** Whether a delta gives its digest shows the base's bytes, so the registry must prove that it has them. */
  async #hasBase(caller: BlobRequest, signal: AbortSignal): Promise<boolean> {
    const found = await this.#deps.source.find(caller, signal);
    if (!found.ok) return false;
    const admitted = await this.#deps.swarms().admit(caller, found.value.bytes);
    return admitted.ok && admitted.value.isSure;
  }
}

async function* drained(layer: Scratch): AsyncGenerator<Uint8Array> {
  using owned = layer;
  yield* owned.read();
}

async function* metered(
  chunks: AsyncIterable<Uint8Array>,
  meter: LinkMeter,
): AsyncGenerator<Uint8Array> {
  using transfer = meter.begin();
  for await (const chunk of chunks) {
    transfer.add(chunk.length);
    yield chunk;
  }
}
