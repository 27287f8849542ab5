// What the store needs to run the requests that TiDB pushes down to it.

export { startAnalysis } from "./analyze/analyze.ts";
export { checkResponseSize, type Limits, noLimits, OverBudget } from "./budget.ts";
export {
  EvalContext,
  type Host,
  SqlError,
  type Statement,
  unknownErrorCode,
  type Warning,
} from "./context.ts";
export { createExecution } from "./executors/execution.ts";
export type { ColumnInfo, DagRequest, DagResult, Execution, Executor } from "./request.ts";
export type { FieldType } from "./types/field-type.ts";
