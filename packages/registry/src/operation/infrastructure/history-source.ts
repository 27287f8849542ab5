// The sources of the charts over time.

import type { ApiHistory, HistoryPart, HistorySpan } from "../../base/index.ts";

/** `formatHistory` in base/schema/history.ts converts what a `History` returns. */
export type HistorySource = (span: HistorySpan) => Promise<ApiHistory>;

/** A part without a source has no series. The history of remote supernodes is added to `swarm`. */
export type HistorySources = Partial<Record<HistoryPart, HistorySource>>;
