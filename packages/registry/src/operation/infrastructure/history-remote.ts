// Reads the history of a supernode from its preheat port.

import { type Env, IoError } from "@sampan/env";
import { spans } from "@sampan/env/history";
import { type ApiHistory, type HistorySpan, historySchema } from "../../base/index.ts";
import { askSupernode } from "./remote-supernode.ts";

const seriesMax = 32;
const units: readonly unknown[] = historySchema.properties.series.items.properties.unit.enum;

/** Throws an IoError whose message is one line for the operator. */
export async function readRemoteHistory(
  env: Env,
  { url, token }: { readonly url: string; readonly token: string },
  span: HistorySpan,
): Promise<ApiHistory> {
  const question = { token, schema: { type: "object" } };
  const path = new URL(`/history?span=${span}`, url);
  const answer = await askSupernode<Record<string, unknown>>(env, path, question);
  if (answer.state !== "up") throw new IoError("protocol", answer.error);
  if (isHistory(answer.body, span)) return answer.body;
  throw new IoError("protocol", "the response is not a supernode's history");
}

/** One malformed history must not fail the response that also holds the others. */
function isHistory(body: Record<string, unknown> | null, span: HistorySpan): body is ApiHistory {
  const isSeries = ({ name, unit, values }: Record<string, unknown>) =>
    typeof name === "string" &&
    units.includes(unit) &&
    Array.isArray(values) &&
    values.every((value) => value === null || Number.isFinite(value));
  const series = body?.["series"];
  return (
    typeof body?.["start_time"] === "string" &&
    body["step_seconds"] === spans[span].stepMs / 1000 &&
    Array.isArray(series) &&
    series.length <= seriesMax &&
    series.every((each) => isSeries(Object(each)))
  );
}
