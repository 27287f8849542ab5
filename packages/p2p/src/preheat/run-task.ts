// Runs a preheat task on this node.

import { errorMessage } from "@sampan/env";
import { Semaphore, unlessAborted } from "@sampan/env/async";
import { type Digest, manifestMediaTypes } from "@sampan/oci/model";
import { parsePlatform } from "@sampan/oci/remote";
import { follow } from "../agent/signals.ts";
import { listImageBlobs } from "./image-blobs.ts";
import { findLazyLayers, loadLazyLayer } from "./startup.ts";
import {
  createWideController,
  type ImageTask,
  type Loader,
  type Outcome,
  type Progress,
  type TaskMessage,
} from "./task.ts";

export interface Task {
  /** Replaced when the supernode sends a new credential. */
  message: TaskMessage;
  readonly progress: Progress;
}

/** Concurrent blobs per task, as in a pull by Docker or containerd. */
const parallelBlobs = 3;
const succeeded: Outcome = { state: "succeeded", error: null };

export const manifestAccept = manifestMediaTypes.join(", ");

/** Never rejects. */
export async function runTask(loader: Loader, task: Task, signal: AbortSignal): Promise<Outcome> {
  const ended = createWideController();
  const following = follow(ended, signal);
  try {
    const { message, progress } = task;
    if (message.type !== "preheat-file") {
      return await unlessAborted(loadImage(loader, task, message, ended.signal), signal);
    }
    const headers = message.headers.map(({ name, value }) => [name, value] as const);
    const file = { url: message.url, headers, filteredQueryParams: message.filteredQueryParams };
    await unlessAborted(loader.file(file, progress, ended.signal), signal);
    return succeeded;
  } catch (error) {
    return { state: "failed", error: errorMessage(error) };
  } finally {
    following.stop();
    ended.abort();
  }
}

async function loadImage(
  loader: Loader,
  task: Task,
  image: ImageTask,
  signal: AbortSignal,
): Promise<Outcome> {
  const { registry, repository } = image;
  const caller = () => {
    const { credential } = "credential" in task.message ? task.message : image;
    return { registry, repository, credential };
  };
  const readManifest = (reference: Digest) => {
    const read = { reference, head: false, accept: manifestAccept, isPreheat: true };
    return loader.manifest({ ...caller(), ...read }, signal);
  };
  const named = image.platforms.map(parsePlatform).flatMap((one) => (one.ok ? [one.value] : []));
  const own = loader.platform === null ? null : [loader.platform];
  const platforms = image.platforms.includes("all") ? null : named.length > 0 ? named : own;
  const blobs = await listImageBlobs(readManifest, image.digest, platforms);
  if (!blobs.ok) return { state: "skipped", error: blobs.error };
  const findStart = (digest: Digest) => loader.findStart({ ...caller(), digest }, signal);
  const lazy =
    image.type === "preheat-startup" ? await findLazyLayers(blobs.value, findStart) : null;
  if (lazy?.ok === false) return { state: "skipped", error: lazy.error };

  const { progress } = task;
  const slots = new Semaphore(parallelBlobs);
  const loads = blobs.value.map((blob) => {
    const { digest, size: bytes } = blob;
    const request = () => ({ ...caller(), digest });
    const start = lazy?.value.get(digest);
    if (start !== undefined) {
      return slots.run(1, async () => {
        signal.throwIfAborted();
        await loadLazyLayer(loader, { layer: blob, start, request, progress }, signal);
      });
    }
    progress.bytesTotal += bytes;
    let counted = 0;
    const report = (bytesDone: number): void => {
      progress.bytesDone += Math.min(bytesDone, bytes) - counted;
      counted = Math.min(bytesDone, bytes);
    };
    return slots.run(1, async () => {
      signal.throwIfAborted();
      await loader.blob(request, report, signal);
      report(bytes);
    });
  });
  await Promise.all(loads);
  if (image.type === "preheat-pull") await loader.pull?.(image, () => caller().credential, signal);
  return succeeded;
}
