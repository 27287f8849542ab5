// Lets the registry's preheat policies use the supernode in the same process.

import { IoError } from "@sampan/env";
import type { Preheater, PreheatScope, PreheatStatus } from "@sampan/p2p/supernode";
import type { PreheatOrder, PreheatProgress, PreheatSwarm } from "@sampan/registry";
import type { Address, Config } from "../config/config.ts";
import { addressForOthers } from "./addresses.ts";

export interface ColocatedPreheater {
  readonly preheater: Preheater;
  /** The registry's bound address. */
  readonly listen: Address;
}

/** `current` returns null while no supernode runs. It starts after the registry. */
export function createPreheatSwarm(
  config: Config,
  current: () => ColocatedPreheater | null,
): PreheatSwarm {
  return {
    isRunning: () => current() !== null,
    async start(order) {
      const running = current();
      if (running === null) throw new IoError("closed", "the supernode is not running");
      const { preheater, listen } = running;
      const registry = registryName(config, listen);
      const { repository, digest: reference, authorization: credential, timeoutMs } = order;
      const started = preheater.start({
        content: { type: "image", registry, repository, reference, credential, platforms: [] },
        scope: scopeOf(order),
        timeoutMs,
      });
      if (!started.ok) throw new IoError("protocol", started.error.message);
      const id = started.value;
      return {
        id: String(id),
        progress: async () => progressOf(preheater.status(id)),
        cancel: () => void preheater.cancel(id),
      };
    },
  };
}

/**
 * Returns one of the names under which the supernode knows the local registry (own-names.ts). The
 * supernode refuses a loopback name from agents on other machines, so that is the last choice.
 */
export function registryName({ externalUrl, registryNames }: Config, listen: Address): string {
  if (externalUrl !== null) return new URL(externalUrl).host;
  return registryNames[0] ?? addressForOthers(listen).toLowerCase();
}

/** The default is all nodes, because the supernode already has its own registry's blobs. */
function scopeOf({ scope, zone }: PreheatOrder): PreheatScope {
  if (zone !== "") return { type: "zone", zone };
  return { type: scope === "" || scope === "all_peers" ? "all" : "supernode" };
}

function progressOf(status: PreheatStatus | null): PreheatProgress {
  if (status === null) return { state: "failed", error: "the job is no longer known", details: [] };
  const { state, error, nodes } = status;
  if (state === "pending" || state === "running")
    return { state: "running", error: "", details: [] };
  const details = nodes.map(
    (node) => `${node.name} ${node.state}: ${node.error ?? `${node.bytesDone} bytes`}`,
  );
  if (state === "succeeded") return { state, error: "", details };
  return { state: "failed", error: error ?? "the job was cancelled", details };
}
