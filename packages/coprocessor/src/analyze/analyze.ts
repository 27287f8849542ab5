// Collects the statistics for ANALYZE TABLE.

import { EvalContext, flagsOf, type Host } from "../context.ts";
import { ColumnCollector, type ColumnsResult } from "./column-collector.ts";
import { IndexCollector, type IndexResult } from "./index-collector.ts";
import { type AnalyzeRequest, analyzeTypes, type Collector, invalidAnalysis } from "./request.ts";
import { RowCollector, type RowsResult } from "./row-collector.ts";

/** A request of the mixed type has both. */
export interface Statistics {
  readonly indexResp: IndexResult | null;
  readonly columnsResp: ColumnsResult | { readonly rowCollector: RowsResult } | null;
}

/** `random` returns a fraction below 1. This and the collector's methods throw `SqlError`. */
export function startAnalysis(
  request: AnalyzeRequest,
  host: Host,
  random: () => number,
): Collector<Statistics> {
  const { tp } = request;
  if (!Object.values<number>(analyzeTypes).includes(tp))
    throw invalidAnalysis(`its type ${tp} is unknown`);
  const statement = {
    timeZoneName: "",
    timeZoneOffsetSeconds: 0,
    sqlMode: 0n,
    divPrecisionIncrement: 4,
  };
  const context = new EvalContext({ ...statement, flags: flagsOf(request) }, host);
  const ofColumns = () => required(request.colReq, "columns");
  const hasColumns = tp === analyzeTypes.columns || tp === analyzeTypes.mixed;
  const columns = hasColumns ? new ColumnCollector(ofColumns(), context, random) : null;
  const rows =
    tp === analyzeTypes.fullSampling ? new RowCollector(ofColumns(), context, random) : null;
  const index =
    tp === analyzeTypes.columns || tp === analyzeTypes.fullSampling
      ? null
      : new IndexCollector(required(request.idxReq, "index"), tp !== analyzeTypes.index);
  const table = columns ?? rows;
  return {
    push(key, value, start, end) {
      index?.push(key);
      table?.push(key, value, start, end);
    },
    get sampleBytes() {
      return table?.sampleBytes ?? 0;
    },
    finish: () => ({
      indexResp: index?.finish() ?? null,
      columnsResp: rows === null ? (columns?.finish() ?? null) : { rowCollector: rows.finish() },
    }),
  };
}

function required<Part>(part: Part | null, name: string): Part {
  if (part === null) throw invalidAnalysis(`it does not describe the ${name}`);
  return part;
}
