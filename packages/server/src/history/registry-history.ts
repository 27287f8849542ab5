// The histories that a registry's main process records. They are in its data directory if the store is
// embedded, and otherwise in the store, where the registries that share it add theirs up.

import type { Env } from "@sampan/env";
import { emptyView, type History, type Series } from "@sampan/env/history";
import { createRegistrySeries, createSharedHistory, type RequestOutcomes } from "@sampan/registry";
import type { Records } from "../storage/records.ts";
import { createFileHistory } from "./history-file.ts";
import { historySourceOf } from "./history-source.ts";
import { countTransactions, createSpaceSeries } from "./store-series.ts";

export interface RegistryHistoryDeps {
  readonly records: Records;
  readonly outcomes: RequestOutcomes;
  /** The history of the supernode in this process. It starts after the registry, if at all. */
  readonly swarm: () => Pick<History, "read"> | undefined;
}

export function createRegistryHistory(env: Env, { records, outcomes, swarm }: RegistryHistoryDeps) {
  const { directory, store } = records;
  const isEmbedded = records.sharedBy === null;
  const open = (part: "registry" | "store", series: readonly Series[]) =>
    isEmbedded
      ? createFileHistory(env, directory.path, part, series)
      : createSharedHistory(env, { store, part, series });
  const measured = createRegistrySeries(env, { store, totals: outcomes.totals });
  const ofRegistry = open("registry", measured.series);
  const counted = records.clusterSources === null ? countTransactions(env, store) : null;
  const space = isEmbedded ? createSpaceSeries(env, directory.kv) : null;
  const ofStore = counted && open("store", [...counted.series, ...(space ? [space.series] : [])]);
  return {
    /** The registry must use this store, so that its transactions are counted. */
    store: counted?.store ?? store,
    sources: {
      registry: historySourceOf(ofRegistry),
      swarm: historySourceOf({
        read: (span) => swarm()?.read(span) ?? emptyView(span, env.clock.now()),
      }),
      ...(ofStore && { store: historySourceOf(ofStore) }),
      ...records.clusterSources?.history,
    },
    async run(signal: AbortSignal): Promise<void> {
      await Promise.all([measured, ofRegistry, space, ofStore].map((each) => each?.run(signal)));
    },
  };
}
