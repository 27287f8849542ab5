// The recent history of a part, for the portal's charts. Harbor does not have this endpoint.

import { failed, reply, route } from "../../access/index.ts";
import { historyParts, historySchema, historySpans } from "../../base/index.ts";
import type { ReadHistory } from "./history-reader.ts";

export interface HistoryDeps {
  readonly readHistory: ReadHistory;
}

const params = {
  type: "object",
  required: ["part"],
  properties: { part: { type: "string", enum: historyParts } },
} as const;

const query = {
  type: "object",
  required: ["span"],
  properties: { span: { type: "string", enum: historySpans, default: "hour" } },
} as const;

export const historyRoutes = [
  route({
    operation: "sampanGetHistory",
    method: "GET",
    path: "/api/v2.0/system/history/:part",
    access: { system: "configuration:read" },
    schema: { params, query, reply: historySchema },
    async handle(_context, { params: { part }, query: { span } }, { readHistory }: HistoryDeps) {
      const history = await readHistory(part, span);
      if (history.ok) return reply(200, history.value);
      return failed("unavailable", `cannot read the history of the ${part}: ${history.error}`);
    },
  }),
];
