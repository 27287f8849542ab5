// Reads the history of a part from its source, and that of the swarm from remote supernodes too.

import { type Env, ok, type Result } from "@sampan/env";
import { emptyView, spans } from "@sampan/env/history";
import {
  type ApiHistory,
  formatHistory,
  type HistoryPart,
  type HistorySpan,
} from "../../base/index.ts";
import { sumHistories } from "./history.core.ts";
import type { HistorySource } from "./history-source.ts";
import { cacheReports, type ReadReport } from "./report-cache.ts";
import type { Infrastructure } from "./sources.ts";
import { createGather } from "./supernode-reads.ts";

export type ReadHistory = (
  part: HistoryPart,
  span: HistorySpan,
) => Promise<Result<ApiHistory, string>>;

export function createHistoryReader(
  env: Env,
  sources: Pick<Infrastructure, "history" | "remoteSupernodes">,
): ReadHistory {
  const remote = sources.remoteSupernodes;
  const none: HistorySource = async (span) => formatHistory(emptyView(span, env.clock.now()));

  function createReader(part: HistoryPart, span: HistorySpan): ReadReport<ApiHistory> {
    const source = sources.history?.[part] ?? none;
    const readLocal = cacheReports(env.clock, { read: async () => source(span) });
    if (part !== "swarm" || remote === undefined) return readLocal;
    const gather = createGather(env.clock, remote.urls, async (url) => {
      const { readRemoteHistory } = await import("./history-remote.ts");
      return readRemoteHistory(env, { url, token: await remote.readToken() }, span);
    });
    return async () => {
      // The chart is drawn even if no supernode responds, so the short wait starts at once.
      const [local, remotes] = await Promise.all([readLocal(), gather({ hasOwn: true })]);
      return local.ok ? ok(sumHistories(local.value, remotes, spans[span].points)) : local;
    };
  }

  const readers = new Map<string, ReadReport<ApiHistory>>();
  return (part, span) => {
    const read = readers.getOrInsertComputed(`${part} ${span}`, () => createReader(part, span));
    return read();
  };
}
