// Reloads a credential when its files change. A renewal writes several files in turn, or swaps a
// symlink (Kubernetes), so the directories are watched and changes are debounced.

import { type FSWatcher, watch } from "node:fs";
import { dirname } from "node:path";
import { type Env, errorMessage, withAnySignal } from "@sampan/env";
import { type Reloadable, sleepUnlessAborted } from "@sampan/env/async";
import type { Closers } from "./closers.ts";

/** Polling detects changes on file systems without notifications, such as NFS. */
const pollMs = 30_000;
/** The delay after a change, which allows the second file to be written. */
const quietMs = 500;

export interface WatchedCredential {
  readonly paths: readonly (string | null)[];
  readonly credential: Pick<Reloadable<unknown>, "latest">;
}

/** Runs until the signal is aborted. */
export async function watchFiles(
  env: Env,
  { paths, credential }: WatchedCredential,
  signal: AbortSignal,
): Promise<void> {
  let wake = new AbortController();
  const watchers = watchDirectories(env, paths, () => wake.abort());
  try {
    while (!signal.aborted) {
      await withAnySignal([signal, wake.signal], (either) =>
        sleepUnlessAborted(env.clock, pollMs, either),
      );
      if (wake.signal.aborted) await sleepUnlessAborted(env.clock, quietMs, signal);
      wake = new AbortController();
      if (!signal.aborted) await credential.latest();
    }
  } finally {
    for (const watcher of watchers) watcher.close();
  }
}

export function watchFilesUntilClosed(
  env: Env,
  watched: WatchedCredential,
  closers: Closers,
): void {
  const stopping = new AbortController();
  const watching = watchFiles(env, watched, stopping.signal);
  closers.add("watch of credential files", async () => {
    stopping.abort();
    await watching;
  });
}

function watchDirectories(
  env: Env,
  paths: WatchedCredential["paths"],
  onChange: () => void,
): FSWatcher[] {
  const watchers: FSWatcher[] = [];
  for (const path of new Set(paths.flatMap((file) => (file === null ? [] : dirname(file))))) {
    try {
      const watcher = watch(path, onChange);
      watcher.on("error", () => watcher.close());
      watchers.push(watcher);
    } catch (error) {
      env.log.debug("cannot watch the directory; polling instead", {
        path,
        error: errorMessage(error),
      });
    }
  }
  return watchers;
}
