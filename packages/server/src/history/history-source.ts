// Converts a history to a member of `Infrastructure.history`.

import type { HistoryView, Span } from "@sampan/env/history";
import { type ApiHistory, formatHistory } from "@sampan/registry/schema";

export function historySourceOf(history: {
  read(span: Span): HistoryView | Promise<HistoryView>;
}): (span: Span) => Promise<ApiHistory> {
  return async (span) => formatHistory(await history.read(span));
}
