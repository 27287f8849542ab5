// Tells the registry which lazy layers running pods have. The snapshotter never asks for a layer that it has
// fetched in full, yet it needs the layer and its image again after a reboot.

import { type Env, IoError } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { keyOf, type Login, type Pod, repositoryOf } from "./lazy-node.ts";
import type { RepairDeps } from "./repair.ts";

export interface ReportDeps extends Omit<RepairDeps, "node"> {
  readonly node: Pick<RepairDeps["node"], "snapshots" | "containers">;
}

interface Use {
  readonly pod: Pod;
  readonly repository: string;
  readonly layers: readonly string[];
}

/** A lease lasts for a week, so a failed report can wait for the next one. */
export const reportIntervalMs = 6 * 3_600_000;
const reportedMax = 4_096;

/** Returns a function that reports the layers that are due. */
export function createUseReports(env: Pick<Env, "clock">): (deps: ReportDeps) => Promise<void> {
  const reported = new BoundedCache<string, true>({
    max: reportedMax,
    clock: env.clock,
    ttlMs: reportIntervalMs,
  });
  return async (deps) => {
    const snapshots = await deps.node.snapshots();
    if (snapshots.every(({ source }) => source === null)) return;
    const byName = new Map(snapshots.map((each) => [each.name, each]));
    for (const { id, image, pod, state } of await deps.node.containers()) {
      if (pod === null || state !== "running") continue;
      const repository = repositoryOf(image);
      const due: string[] = [];
      for (let at = snapshots.find((each) => keyOf(each) === id); at; at = byName.get(at.parent)) {
        if (at.source === null || !at.digest || reported.has(`${repository}@${at.digest}`))
          continue;
        reported.set(`${repository}@${at.digest}`, true);
        due.push(at.digest);
      }
      await report(deps, { pod, repository, layers: due }).catch((error: unknown) => {
        if (!(error instanceof IoError)) throw error;
        deps.log.warn("cannot report the use of an image", { image, reason: error.message });
      });
    }
  };
}

/** The agent authorizes a HEAD with a range read from the registry, and downloads nothing. */
async function report(deps: ReportDeps, { pod, repository, layers }: Use): Promise<void> {
  let read: Promise<Login[]> | undefined;
  const logins = () => {
    read ??= deps.loginsOf(pod, repository);
    return read;
  };
  const refusals: string[] = [];
  for (const digest of layers) {
    const status = await deps.askAgent({ repository, path: `blobs/${digest}`, logins });
    if (status !== null && status !== 200) refusals.push(`HTTP ${status} for ${digest}`);
  }
  if (refusals.length > 0) throw new IoError("refused", refusals.join(", "));
}
