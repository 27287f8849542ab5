// Tells the registry which lazy layers running pods have. The snapshotter never asks for a layer that it has
// fetched in full, yet it needs the layer and its image again after a reboot.

import { type Env, IoError } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { createHttpClient } from "@sampan/oci/remote";
import { keyOf, type Pod, repositoryOf } from "./lazy-node.ts";
import type { RepairDeps } from "./repair.ts";

export interface ReportDeps extends Omit<RepairDeps, "node"> {
  readonly node: Pick<RepairDeps["node"], "snapshots" | "containers">;
  /** Returns the `host:port` of the agent through which the snapshotter reads this registry, if any. */
  readonly agentOf: (registry: string) => string | null;
}

type ReportEnv = Pick<Env, "clock">;

interface Use {
  readonly pod: Pod;
  readonly repository: string;
  readonly layers: readonly string[];
}

/** A lease lasts for a week, so a failed report can wait for the next one. */
export const reportIntervalMs = 6 * 3_600_000;
const reportedMax = 4_096;
const stallMs = 10_000;

/** Returns a function that reports the layers that are due. */
export function createUseReports(env: ReportEnv): (deps: ReportDeps) => Promise<void> {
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
      await report(env, deps, { pod, repository, layers: due }).catch((error: unknown) => {
        if (!(error instanceof IoError)) throw error;
        deps.log.warn("cannot report the use of an image", { image, reason: error.message });
      });
    }
  };
}

/** The agent authorizes a HEAD with a range read from the registry, and downloads nothing. */
async function report(
  env: ReportEnv,
  deps: ReportDeps,
  { pod, repository, layers }: Use,
): Promise<void> {
  const [registry = "", ...path] = repository.split("/");
  const agent = deps.agentOf(registry);
  if (agent === null || layers.length === 0) return;
  const http = createHttpClient(env, { stallMs, connectionsMax: 1 });
  const sendAll = async (headers: Record<string, string>): Promise<boolean> => {
    for (const digest of layers) {
      const url = new URL(`http://${agent}/v2/${path.join("/")}/blobs/${digest}?ns=${registry}`);
      const response = await http.send({ method: "HEAD", url, headers, repeatable: true });
      response.discard();
      if (response.status !== 200) return false;
    }
    return true;
  };
  try {
    if (await sendAll({})) return;
    for (const { username, password } of await deps.loginsOf(pod, repository)) {
      const authorization = `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
      if (await sendAll({ authorization })) return;
    }
  } finally {
    http.close();
  }
  throw new IoError(
    "refused",
    `${registry} does not serve its layers with any of the pod's pull secrets`,
  );
}
