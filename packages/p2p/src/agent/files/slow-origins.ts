// Remembers the files whose origin answers too late for a supernode. Each step of a download would
// otherwise wait for the supernode's timeout, while the origin's first response expires.

import { type Clock, err, withAnySignal } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { requestKey } from "../../files/file-identity.ts";
import { refusal } from "../../files/file-request.ts";
import type { FileRequest, FileSource } from "../../files/file-source.ts";
import type { FileAccess } from "./file-access.ts";

/** An origin that takes this long for the agent may be why the supernode gave no answer. */
const slowMs = 15_000;
/** Shorter than the time for which the origin's first response is kept. */
const retryMs = 1_500;
const rememberedMs = 60_000;
const filesMax = 256;
const tooSlow = err(refusal(504, "the source responds too slowly for the supernode"));

type Answer = ReturnType<FileAccess["ask"]>;

/** The returned `access` refuses a file at once if the returned `origin` was slow to describe it. */
export function watchSlowOrigins(
  clock: Clock,
  access: FileAccess,
  origin: FileSource,
): { readonly access: FileAccess; readonly origin: FileSource } {
  const slowFiles = new BoundedCache<string, true>({ max: filesMax, clock, ttlMs: rememberedMs });
  const unlessSlow =
    <Rest extends unknown[]>(ask: (file: FileRequest, ...rest: Rest) => Answer) =>
    async (file: FileRequest, ...rest: Rest): Answer =>
      slowFiles.has(requestKey(file)) ? tooSlow : ask(file, ...rest);

  /** An origin may be slow only until it has the file in its own cache. */
  const isSharedNow = (file: FileRequest, signal: AbortSignal): Promise<boolean> => {
    const late = new AbortController();
    const timer = clock.timer(retryMs, () => late.abort());
    return withAnySignal([signal, late.signal], (until) => access.ask(file, "", until))
      .then((answer) => answer.ok)
      .catch(() => false)
      .finally(() => timer.cancel());
  };

  const stat: FileSource["stat"] = async (file, signal) => {
    const start = clock.monotonic();
    const info = await origin.stat(file, signal);
    const key = requestKey(file);
    if (!info.ok || clock.monotonic() - start < slowMs || (await isSharedNow(file, signal))) {
      slowFiles.delete(key);
    } else {
      slowFiles.set(key, true);
    }
    return info;
  };

  return {
    access: {
      ask: unlessSlow(access.ask),
      fetch: unlessSlow(access.fetch),
      find: unlessSlow(access.find),
    },
    origin: { stat, read: (...request) => origin.read(...request) },
  };
}
