// Deltas between the layers of a repository (ADR 0077). The code loads on first use.

import type { DeltaCodec } from "@sampan/delta";
import type { Env } from "@sampan/env";
import { memoryBudget } from "@sampan/env/memory";
import type { Feature } from "../../access/index.ts";
import type { Deltas } from "../../content/index.ts";
import type { ClosableDeltas, DeltaDeps } from "./deltas.ts";

export interface DeltasFeature extends Feature {
  /** Undefined if the process has too little memory, or no directory for temporary files. */
  readonly deltas: Deltas | undefined;
}

export function createDeltasFeature(
  env: Env,
  deps: DeltaDeps & { readonly deltaCodec?: DeltaCodec | undefined },
  options: { readonly spoolDirectory?: string | undefined },
): DeltasFeature {
  const codec = deps.deltaCodec ?? options.spoolDirectory;
  if (codec === undefined || memoryBudget(env).isSmall) return { routes: [], deltas: undefined };
  let loaded: Promise<ClosableDeltas> | undefined;
  const load = (): Promise<ClosableDeltas> => {
    loaded ??= import("./deltas.ts").then(({ openDeltas }) => openDeltas(env, deps, codec));
    return loaded;
  };
  return {
    routes: [],
    deltas: {
      findBases: async (reader, blob, isShown) => (await load()).findBases(reader, blob, isShown),
      get: async (pair, waitMs) => (await load()).get(pair, waitMs),
      rebuild: async (request) => (await load()).rebuild(request),
      // A failure to load is reported to the requests for deltas.
      notePush: (repository, manifest) =>
        void loaded?.then(
          (deltas) => deltas.notePush(repository, manifest),
          () => {},
        ),
    },
    close: async () => (await loaded)?.close(),
  };
}
