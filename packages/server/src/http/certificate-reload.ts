// Reloads the TLS certificate while the server runs. A renewal writes two files in turn, or swaps a
// symlink (Kubernetes), so changes are debounced. If the new pair is invalid, the old one stays in
// use.

import { type FSWatcher, watch } from "node:fs";
import { dirname } from "node:path";
import { type Env, errorMessage } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { KeyPair } from "@sampan/registry";
import { type KeyPairFiles, readKeyPair, urlForCertificate, warningOf } from "./key-pair.ts";

/** Polling detects changes on file systems without notifications, such as NFS. */
const pollMs = 30_000;
/** The delay after a change, which allows the second file to be written. */
const quietMs = 500;

export interface CertificateReload {
  /** Returns the origin `url` with a host that the current certificate is valid for. */
  urlFor(url: string): string;
  /** Reads the files now. */
  reload(): Promise<void>;
  /** Reads the files whenever they change, until the signal is aborted. */
  run(signal: AbortSignal): Promise<void>;
}

export interface CertificateReloadDeps {
  /** Installs a pair. Throws and changes nothing if the pair is unusable. */
  readonly replace: (pair: KeyPair) => void;
  readonly files: KeyPairFiles;
  /** The pair that is in use at the start. */
  readonly pair: KeyPair;
}

export function createCertificateReload(env: Env, deps: CertificateReloadDeps): CertificateReload {
  const { replace, files } = deps;
  let current = deps.pair;
  let problem = "";

  async function reload(): Promise<void> {
    const read = await readKeyPair(files);
    if (!read.ok) {
      // Each problem is logged once, not on every poll.
      if (read.error !== problem) {
        env.log.error(`${read.error}; the old TLS certificate stays in use`);
      }
      problem = read.error;
      return;
    }
    problem = "";
    const { certificate, key } = read.value;
    if (certificate === current.certificate && key === current.key) return;
    replace(read.value);
    current = read.value;
    env.log.info("reloaded the TLS certificate", { file: files.certificate });
    const warning = warningOf(current, env.clock.now());
    if (warning !== null) env.log.warn(warning);
  }

  return {
    urlFor: (url) => urlForCertificate(current, url),
    reload,
    async run(signal: AbortSignal): Promise<void> {
      let wake = new AbortController();
      const watchers = watchDirectories(env, files, () => wake.abort());
      try {
        while (!signal.aborted) {
          const either = AbortSignal.any([signal, wake.signal]);
          await sleepUnlessAborted(env.clock, pollMs, either);
          if (wake.signal.aborted) await sleepUnlessAborted(env.clock, quietMs, signal);
          wake = new AbortController();
          if (!signal.aborted) await reload();
        }
      } finally {
        for (const watcher of watchers) watcher.close();
      }
    },
  };
}

/** Watches the directories, because the files are replaced rather than modified. */
function watchDirectories(env: Env, files: KeyPairFiles, onChange: () => void): FSWatcher[] {
  const watchers: FSWatcher[] = [];
  for (const path of new Set([dirname(files.certificate), dirname(files.key)])) {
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
