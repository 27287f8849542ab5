// Mounts the layers that stargz-snapshotter has left out. With its FUSE manager, version 0.18 ignores
// `allow_invalid_mounts_on_restart`: after a reboot it exits at the first layer that it cannot read, and its
// next start finds a running manager and mounts nothing.

import { mkdir, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { errorMessage, IoError, type Log } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import { call, encode, encodeField } from "../grpc.ts";
import type { Snapshot } from "./lazy-node.ts";
import { readSnapshotIds } from "./snapshot-ids.ts";

export interface FuseManager {
  readonly socket: string;
  /** The snapshotter's data directory. */
  readonly root: string;
}

const mountMethod = "/fusemanager.StargzFuseManagerService/Mount";
/** The manager itself gives up after 30 s. */
const mountTimeoutMs = 60_000;
const mountsAtOnce = 16;

/** Logs its failures. The repair deals with the layers that stay unmounted, such as private ones. */
export async function mountMissingLayers(
  log: Pick<Log, "info" | "warn">,
  { root, socket }: FuseManager,
  snapshots: readonly Snapshot[],
): Promise<void> {
  const missing = await findMissing(join(root, "snapshotter"), snapshots).catch(
    (error: unknown) => {
      log.warn("cannot find the unmounted layers", { reason: errorMessage(error) });
      return [];
    },
  );
  const names = new Set(missing.map(({ layer }) => layer.name));
  // A layer is useless without those below it, so an unreadable image costs only one attempt.
  let ready = missing.filter(({ layer }) => !names.has(layer.parent));
  while (ready.length > 0) {
    const mounted = new Set<string>();
    await forEachConcurrently(ready, mountsAtOnce, async ({ directory, layer }) => {
      // MountRequest { mountpoint = 1, labels = 2 }
      const labels = [...(layer.labels ?? [])].map((label) => encodeField(2, encode(...label)));
      const request = Buffer.concat([encode(directory), ...labels]);
      try {
        await call(socket, mountMethod, request, AbortSignal.timeout(mountTimeoutMs));
        mounted.add(layer.name);
        log.info("mounted a lazy layer again", { image: layer.source });
      } catch (error) {
        if (!(error instanceof IoError)) throw error;
        log.warn("cannot mount a lazy layer", { image: layer.source, reason: error.message });
      }
    });
    ready = missing.filter(({ layer }) => mounted.has(layer.parent));
  }
}

interface MissingLayer {
  readonly layer: Snapshot;
  readonly directory: string;
}

async function findMissing(
  folder: string,
  snapshots: readonly Snapshot[],
): Promise<MissingLayer[]> {
  const layers = snapshots.filter(({ source }) => source !== null);
  if (layers.length === 0) return [];
  const ids = await readSnapshotIds(join(folder, "metadata.db"));
  const missing: MissingLayer[] = [];
  for (const layer of layers.filter(({ name }) => ids.has(name))) {
    const directory = join(folder, "snapshots", String(ids.get(layer.name)), "fs");
    // A snapshotter that unmounts its layers also deletes these, and cannot check a layer without them.
    await mkdir(dirname(directory), { recursive: true, mode: 0o700 });
    await mkdir(directory, { recursive: true, mode: 0o755 });
    const [inner, outer] = await Promise.all([stat(directory), stat(dirname(directory))]);
    if (inner.dev === outer.dev) missing.push({ layer, directory });
  }
  return missing;
}
