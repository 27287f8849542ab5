// Fetches a lazy layer in full if the snapshotter reads it directly from its registry.
//
// That happens if the agent is down when the layer is mounted or checked, and the snapshotter then stays with
// the registry. No agent can make such a read wait for a new login, so the layer is fetched while its login
// is valid. Background fetching is no substitute: it may be off, it pauses for every read on the node, and
// it ends at its first error.

import { type Env, IoError } from "@sampan/env";
import type { AskAgent } from "./agent-requests.ts";
import type { LayerFiles } from "./layer-files.ts";
import { type MountedLayers, repositoryOf, type Snapshot } from "./lazy-node.ts";

export interface DirectLayerDeps {
  readonly node: MountedLayers;
  readonly files: LayerFiles;
  readonly askAgent: AskAgent;
}

interface LayerState {
  /** The monotonic time of the next visit. */
  dueMs: number;
  /** Until then, an agent that does not report the layer may only have restarted. */
  servedUntilMs: number;
  /** Archive headers belong to no file, so some bytes may remain missing. */
  fetched?: { readonly directory: string; readonly missingBytes: number };
}

const revisitMs = 30_000;
/** After a restart, an agent sees the next check of each layer within 90 s. */
const servedMs = 150_000;
/** Further layers wait for a later pass. */
const visitsMax = 16;

/**
 * Returns a function for one pass, which resolves when its fetches have ended. Passes may overlap, so that a
 * large layer does not delay a new one.
 */
export function createDirectLayers(
  { clock, log }: Pick<Env, "clock" | "log">,
  signal: AbortSignal,
): (deps: DirectLayerDeps) => Promise<void> {
  let states = new Map<string, LayerState>();
  const visiting = new Set<string>();

  const visit = async (
    deps: DirectLayerDeps,
    layer: Snapshot,
    state: LayerState,
  ): Promise<void> => {
    const { files, node } = deps;
    const { digest = "", source } = layer;
    if (state.fetched !== undefined) {
      // A restart of the snapshotter empties its cache.
      const missing = await files.missingBytes(state.fetched.directory, digest);
      if (missing === null || missing <= state.fetched.missingBytes) return;
    }
    if (!(await mayBypassAgent(deps.askAgent, layer)))
      state.servedUntilMs = clock.monotonic() + servedMs;
    if (clock.monotonic() < state.servedUntilMs) return;
    const directory = await node.directoryOf(layer);
    if (directory === null) return;
    if ((await files.missingBytes(directory, digest)) !== 0) await files.readAll(directory, signal);
    log.info("fetched a layer in full, because the agent does not serve it", {
      image: source,
      digest,
    });
    const missingBytes = await files.missingBytes(directory, digest);
    if (missingBytes !== null) state.fetched = { directory, missingBytes };
  };

  return async (deps) => {
    const layers = (await deps.node.snapshots()).filter(({ digest, source }) => digest && source);
    const entries = layers.map((layer) => {
      const state: LayerState = states.get(layer.name) ?? { dueMs: 0, servedUntilMs: 0 };
      return { layer, state };
    });
    states = new Map(entries.map(({ layer, state }) => [layer.name, state]));
    const due = entries
      .filter(({ layer, state }) => state.dueMs <= clock.monotonic() && !visiting.has(layer.name))
      .sort((a, b) => a.state.dueMs - b.state.dueMs)
      .slice(0, visitsMax - visiting.size);
    const visits = due.map(async ({ layer, state }) => {
      visiting.add(layer.name);
      try {
        await visit(deps, layer, state);
      } catch (error) {
        if (!(error instanceof IoError)) throw error;
        if (!signal.aborted)
          log.warn("cannot fetch a lazy layer", { image: layer.source, reason: error.message });
      } finally {
        visiting.delete(layer.name);
        state.dueMs = clock.monotonic() + revisitMs;
      }
    });
    await Promise.all(visits);
  };
}

/** Returns false for a registry that is not set up to use the agent. */
async function mayBypassAgent(ask: AskAgent, { digest, source }: Snapshot): Promise<boolean> {
  const repository = repositoryOf(source ?? "");
  try {
    return (
      (await ask({
        repository,
        path: `blobs/${digest}`,
        query: "mounted",
        logins: async () => [],
      })) === 410
    );
  } catch (error) {
    if (!(error instanceof IoError)) throw error;
    return true;
  }
}
