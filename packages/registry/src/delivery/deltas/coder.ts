// Runs the codec on stored blobs, within the process's memory budget.

import { open } from "node:fs/promises";
import type { Content, DeltaCodec, DeltaResult } from "@sampan/delta";
import { deltaBytesMax, resemblance, sampleBytes } from "@sampan/delta/choice";
import { type Env, err, IoError } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { memoryBudget } from "@sampan/env/memory";
import { resemblanceMin } from "@sampan/oci/model";
import { type BlobStore, streamBlobBody } from "../../base/index.ts";
import type { BlobPair, FoundBlob, Rebuild } from "../../content/index.ts";

export interface Coder {
  /** Compares the starts of the blobs, to predict whether their delta is worth waiting for. */
  looksRelated(pair: BlobPair): Promise<boolean>;
  make(pair: BlobPair): Promise<DeltaResult>;
  rebuild(request: Rebuild): Promise<DeltaResult>;
}

/** Making and rebuilding have a thread each, so that a client's rebuild waits for no background work. */
export const threadsMax = 2;
const threadBytes = 150 * 1024 * 1024;
/** The rest of the budget is left to transfers. */
const budgetShareMax = 0.75;

export function createCoder(
  env: Env,
  { blobs, codec }: { readonly blobs: BlobStore; readonly codec: DeltaCodec },
  closed: AbortSignal,
): Coder {
  const budget = memoryBudget(env);
  const [making, rebuilding] = [new Semaphore(1), new Semaphore(1)];

  async function sampleOf({ location, bytes }: FoundBlob, bytesMax: number): Promise<Buffer> {
    const body = blobs.body(location, { start: 0, end: Math.min(bytes, bytesMax) });
    return Buffer.concat(await Array.fromAsync(streamBlobBody(body, budget)));
  }

  /** A file is read in place. A blob in S3 or Azure is copied to a temporary file. */
  async function contentOf(
    held: AsyncDisposableStack,
    { location, bytes: size }: FoundBlob,
  ): Promise<Content> {
    const body = blobs.body(location, { start: 0, end: size });
    if (body.type === "file" && body.start === 0)
      return { fd: held.use(await open(body.path)).fd, size };
    return held.use(await codec.spool(streamBlobBody(body, budget), size)).content;
  }

  async function inTurn(
    turns: Semaphore,
    work: (held: AsyncDisposableStack) => Promise<DeltaResult>,
    waitMs?: number,
  ): Promise<DeltaResult> {
    const late = new AbortController();
    const timer = waitMs === undefined ? null : env.clock.timer(waitMs, () => late.abort());
    try {
      await turns.acquire(1, { signal: late.signal });
    } catch {
      return err({ code: "unavailable", message: "the thread is busy with other layers" });
    } finally {
      timer?.cancel();
    }
    await using held = new AsyncDisposableStack();
    held.defer(() => turns.release());
    if (closed.aborted) throw new IoError("closed", "the registry is stopping");
    const grant = budget.tryTake(threadBytes, budgetShareMax);
    if (grant === null) return err({ code: "unavailable", message: "the memory is in use" });
    held.defer(() => grant.release());
    return await work(held);
  }

  return {
    looksRelated: async ({ base, target }) =>
      resemblance(await sampleOf(base, 2 * sampleBytes), await sampleOf(target, sampleBytes)) >=
      resemblanceMin,
    make: (pair) =>
      inTurn(making, async (held) => {
        const base = await contentOf(held, pair.base);
        const target = await contentOf(held, pair.target);
        return await codec.make({ base, target, bytesMax: deltaBytesMax(pair.target.bytes) });
      }),
    async rebuild({ digest, size, signal, waitMs, ...request }) {
      using delta = await codec.spool(request.delta, deltaBytesMax(size));
      const apply = async (held: AsyncDisposableStack): Promise<DeltaResult> => {
        const base = await contentOf(held, request.base);
        return await codec.apply({ base, delta: delta.content, digest, size }, signal);
      };
      return await inTurn(rebuilding, apply, waitMs);
    },
  };
}
