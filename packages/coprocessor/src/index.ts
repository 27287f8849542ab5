// What the store needs to run the requests that TiDB pushes down to it.

export { startAnalysis } from "./analyze/analyze.ts";
export { checkResponseSize, type Limits, noLimits, OverBudget } from "./budget.ts";
export { Pairs, pairsMax } from "./codec/pairs.ts";
export {
  EvalContext,
  type Host,
  SqlError,
  type Statement,
  unknownErrorCode,
  type Warning,
} from "./context.ts";
export { createExecution, startExecution } from "./executors/execution.ts";
export { Plan } from "./executors/plan.ts";
export type {
  ColumnInfo,
  DagRequest,
  DagResult,
  Execution,
  Executor,
  PageSize,
} from "./request.ts";
export { executorTypes } from "./request.ts";
export type { FieldType } from "./types/field-type.ts";
