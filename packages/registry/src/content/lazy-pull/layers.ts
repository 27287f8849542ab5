// Gives a repository the converted form of a layer. Each layer is converted once for all repositories. A
// run gets only what it could have computed from a layer of its own repository, and its log does not tell
// whether another project had that layer.

import type { Env } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { memoryBudget } from "@sampan/env/memory";
import { convertLayer, type ImageLayer, type LayerConversion } from "@sampan/oci/layers";
import { FinalJobError, jobLeases, streamBlobBody, withSnapshot } from "../../base/index.ts";
import { findBlob, listBlobRepositories, mountBlob } from "../blobs/blob-links.ts";
import { reportSuspect } from "../damage/verification.ts";
import { findLayerRecord, type LayerRecord, putLayerRecord } from "./layer-records.store.ts";
import {
  change,
  checkRun,
  discardUpload,
  postponed,
  type Run,
  storeBlob,
  writeError,
} from "./run.ts";

export type ProvideLayer = (run: Run, layer: ImageLayer) => Promise<LayerConversion>;

/** A run gives up its job slot for this long while another process converts its layer. */
const claimedWaitMs = 2_000;
/** The links of a converted blob that are searched for a live one. */
const linksLookedAtMax = 64;

export function createLayerProvider(env: Env): ProvideLayer {
  // One layer at a time bounds the memory of the process, and leaves its other cores to requests.
  const converting = new Semaphore(1);
  const layers = env.metrics.counter("sampan_registry_estargz_layers_total", {
    help: "Layers that eStargz conversions needed, by result (converted, reused, kept or invalid).",
    labels: ["result"],
  });

  async function reused(run: Run, layer: ImageLayer): Promise<LayerConversion | null> {
    const conversion = await linkKnown(run, layer);
    if (conversion !== null) layers.add(1, { result: "reused" });
    return conversion;
  }

  async function convertOnce(run: Run, layer: ImageLayer): Promise<LayerConversion> {
    await checkRun(run);
    const uploadId = await claim(run, layer);
    let done: LayerRecord["done"];
    try {
      const known = await reused(run, layer);
      if (known !== null) return known;
      const result = await convert(run, layer, uploadId).catch(async (error: unknown) => {
        if (!run.signal.aborted) await reportSuspect(run.env, run, layer.digest, "size");
        throw error;
      });
      layers.add(1, { result: result.ok ? result.value.type : "invalid" });
      if (!result.ok) {
        await reportSuspect(run.env, run, layer.digest);
        throw new FinalJobError(`cannot convert the layer ${layer.digest}: ${result.error}`);
      }
      done = { diffId: layer.diffId, conversion: result.value };
      return result.value;
    } finally {
      await release(run, layer, done);
    }
  }

  return async (run, layer) =>
    (await reused(run, layer)) ??
    converting.run(1, () => convertOnce(run, layer), { signal: run.signal });
}

/** Returns null if the layer has to be converted. */
async function linkKnown(run: Run, layer: ImageLayer): Promise<LayerConversion | null> {
  const { env, store, blobs, repository } = run;
  const { done } = await withSnapshot(store, (reader) => findLayerRecord(reader, layer.digest));
  if (done?.diffId !== layer.diffId) return null;
  const { conversion } = done;
  if (conversion.type === "kept") return conversion;
  const { digest } = conversion;
  const { from, blob } = await withSnapshot(store, async (reader) => {
    const own = await findBlob(reader, repository, digest);
    if (own !== null) return { from: repository, blob: own };
    const [other] = await listBlobRepositories(reader, digest, linksLookedAtMax);
    return { from: other, blob: other && (await findBlob(reader, other, digest)) };
  });
  if (from === undefined || !blob || blob.isDamaged === true) return null;
  if ((await blobs.stat(blob.location))?.bytes !== blob.bytes) return null;
  await checkRun(run);
  run.linked.add(digest);
  // A mount from the repository itself renews the grace period of the link.
  const mounted = await mountBlob(store, { repository, digest, from, nowMs: env.clock.now() });
  if (mounted.ok) return conversion;
  if (mounted.error.code === "blob-unknown") return null;
  throw await writeError(run, mounted.error);
}

/** Returns the ID for the upload. Postpones the run if another one is converting the layer. */
async function claim(run: Run, layer: ImageLayer): Promise<string> {
  const { task, repository } = run;
  const own = { task, run: run.run, repository, uploadId: run.env.random.uuid() };
  const { isHeld, previous } = await change(run, async (transaction) => {
    const { done, claim: previous } = await findLayerRecord(transaction, layer.digest);
    const isOther = previous !== undefined && previous.task !== task;
    const isHeld =
      isOther && (await jobLeases.get(transaction, previous.task))?.run === previous.run;
    if (!isHeld) await putLayerRecord(transaction, layer.digest, { done, claim: own });
    return { isHeld, previous };
  });
  if (isHeld) throw postponed(run, claimedWaitMs);
  if (previous !== undefined) await discardUpload(run, previous);
  return own.uploadId;
}

async function release(run: Run, layer: ImageLayer, done: LayerRecord["done"]): Promise<void> {
  await change(run, async (transaction) => {
    const record = await findLayerRecord(transaction, layer.digest);
    const isOwn = record.claim?.task === run.task && record.claim.run === run.run;
    const claim = isOwn ? undefined : record.claim;
    await putLayerRecord(transaction, layer.digest, { done: done ?? record.done, claim });
  });
}

/** What the thread of a conversion and its buffers usually take. */
const conversionBytes = 48 * 1024 * 1024;

async function convert(run: Run, layer: ImageLayer, uploadId: string) {
  const { store, blobs, repository, signal } = run;
  const stored = await withSnapshot(store, (reader) => findBlob(reader, repository, layer.digest));
  if (stored === null) {
    await checkRun(run);
    throw new FinalJobError(`the repository does not have the layer ${layer.digest}`);
  }
  const grant = await memoryBudget(run.env).take("job", conversionBytes, signal);
  return storeBlob(run, uploadId, async (upload) => {
    const source = streamBlobBody(blobs.body(stored.location, { start: 0, end: stored.bytes }));
    const write = async (chunks: AsyncIterable<Uint8Array>): Promise<void> => {
      for await (const chunk of chunks) await upload.append(chunk);
    };
    const result = await (run.convertLayer ?? convertLayer)(
      layer,
      { source, store: write },
      { signal },
    );
    const conversion = result.ok ? result.value : null;
    return { digest: conversion?.type === "converted" ? conversion.digest : null, result };
  }).finally(grant.release);
}
