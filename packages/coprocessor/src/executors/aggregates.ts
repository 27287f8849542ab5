// The aggregate functions, in the partial form that TiDB merges.

import type { BatchInput } from "../batch/batch.ts";
import type { BatchColumn } from "../batch/column.ts";
import { invalidRequest } from "../context.ts";
import type { Expr } from "../expressions/expr.ts";
import type { Evaluate, Expression } from "../expressions/expression.ts";
import { hybridFormatter, isHybrid, storedTypeOf } from "../expressions/typed.ts";
import { checkType } from "../types/check-type.ts";
import { type Comparator, comparatorOf } from "../types/compare.ts";
import { addDecimals, decimalFromInt, withCountedDigits } from "../types/decimal.ts";
import {
  type EvalType,
  evalTypeOf,
  type FieldType,
  fieldFlags,
  mysqlTypes,
} from "../types/field-type.ts";
import { addInts } from "../types/int.ts";
import { type Decimal, type Int, type Row, toInt, type Value } from "../types/value.ts";
import { detached, type Input, numberType, sizeOf, storedValueOf } from "./stage.ts";

/** The values of tipb's `ExprType` for aggregate functions. */
export const aggregateTypes = {
  count: 3001,
  sum: 3002,
  avg: 3003,
  min: 3004,
  max: 3005,
  first: 3006,
  bitAnd: 3008,
  bitOr: 3009,
  bitXor: 3010,
} as const;

/** The values of tipb's `AggFunctionMode` in which the arguments are rows, not partial results. */
const modesOverRows: readonly number[] = [0, 2];

/** The argument of an aggregate in a batch. */
export interface BatchSource {
  /** The selected rows. */
  readonly rows: Int32Array;
  /** Null if the aggregate needs no values. */
  readonly column: BatchColumn | null;
}

/** The state of one output column for one group. */
export interface Accumulator {
  /** Returns by how many bytes the state has grown. */
  add(row: Row): number;
  /** Like `add`, for the selected rows from position `from` up to `to`. They follow a call of `add`. */
  addRun(source: BatchSource, from: number, to: number): number;
  result(): Value;
}

export interface AggregateColumn {
  readonly type: FieldType;
  start(): Accumulator;
  /** Returns null if the argument cannot be read from a batch. */
  sourceIn?(input: BatchInput): BatchSource | null;
}

function sourceOf(input: BatchInput, column: BatchColumn | null): BatchSource {
  return { rows: input.batch.selected.rows, column };
}

/** Returns the `sourceIn` of an aggregate over the numbers of a column of this type. */
function numbersOf(arg: Expression, type: EvalType): (input: BatchInput) => BatchSource | null {
  return (input) => {
    const column = input.evaluated(arg);
    return column?.evalType === type && !column.isText ? sourceOf(input, column) : null;
  };
}

class Count implements Accumulator {
  private readonly args: readonly Evaluate<Value>[];
  private count = 0;

  constructor(args: readonly Evaluate<Value>[]) {
    this.args = args;
  }

  add(row: Row): number {
    for (const arg of this.args) if (arg(row) === null) return 0;
    this.count += 1;
    return 0;
  }

  addRun({ rows, column }: BatchSource, from: number, to: number): number {
    let count = to - from;
    for (let index = from; column !== null && index < to; index += 1)
      if (column.isNull(rows[index] as number)) count -= 1;
    this.count += count;
    return 0;
  }

  result(): Value {
    return this.count;
  }
}

/** Combines the values that are not NULL, and gives its initial value if there are none. */
class Fold<Type extends Int> implements Accumulator {
  private readonly arg: Evaluate<Type>;
  private readonly combine: (total: Type, value: Type) => Type;
  protected total: Type | null;

  constructor(
    arg: Evaluate<Type>,
    combine: (total: Type, value: Type) => Type,
    initial: Type | null = null,
  ) {
    this.arg = arg;
    this.combine = combine;
    this.total = initial;
  }

  add(row: Row): number {
    const value = this.arg(row);
    if (value !== null) this.addValue(value);
    return 0;
  }

  addRun({ rows, column }: BatchSource, from: number, to: number): number {
    const { numbers } = column as BatchColumn;
    for (let index = from; index < to; index += 1) {
      const number = numbers[rows[index] as number] as number;
      if (!Number.isNaN(number)) this.addValue(number as Type);
    }
    return 0;
  }

  protected addValue(value: Type): void {
    this.total = this.total === null ? value : this.combine(this.total, value);
  }

  result(): Value {
    return this.total;
  }
}

class IntegerSum extends Fold<Int> {
  /** A run is summed in a double while that is exact, so a large total costs one bigint for the run. */
  override addRun({ rows, column }: BatchSource, from: number, to: number): number {
    const { numbers } = column as BatchColumn;
    let sum = 0;
    let hasValue = false;
    for (let index = from; index < to; index += 1) {
      const number = numbers[rows[index] as number] as number;
      if (Number.isNaN(number)) continue;
      if (Math.abs(sum + number) > Number.MAX_SAFE_INTEGER) {
        this.addValue(sum);
        sum = 0;
      }
      sum += number;
      hasValue = true;
    }
    if (hasValue) this.addValue(sum);
    return 0;
  }

  override result(): Value {
    return this.total === null ? null : decimalFromInt(this.total);
  }
}

class DecimalSum implements Accumulator {
  private readonly arg: Evaluate<Decimal>;
  private total: Decimal | null = null;
  /** Units at the scale of `total` that are not yet part of it. Adding to them allocates nothing. */
  private pending = 0;

  constructor(arg: Evaluate<Decimal>) {
    this.arg = arg;
  }

  add(row: Row): number {
    const value = this.arg(row);
    if (value === null) return 0;
    const { units, scale, resultScale } = value;
    if (typeof units !== "number" || !this.defer(units, scale, resultScale)) this.addValue(value);
    return 0;
  }

  addRun({ rows, column }: BatchSource, from: number, to: number): number {
    const { numbers, scale } = column as BatchColumn;
    for (let index = from; index < to; index += 1) {
      const units = numbers[rows[index] as number] as number;
      if (!Number.isNaN(units) && !this.defer(units, scale, undefined))
        this.addValue({ units, scale });
    }
    return 0;
  }

  /** Returns false if the units cannot join the pending ones. */
  private defer(units: number, scale: number, resultScale: number | undefined): boolean {
    const isAlike = scale === this.total?.scale && resultScale === this.total.resultScale;
    if (!isAlike || Math.abs(this.pending + units) > Number.MAX_SAFE_INTEGER) return false;
    this.pending += units;
    return true;
  }

  private addValue(value: Decimal): void {
    const total = this.result();
    // A column's leading zeros are dropped, so that rows and batches give the same sum.
    this.total = total === null ? withCountedDigits(value, 1) : addDecimals(total, value);
    this.pending = 0;
  }

  result(): Decimal | null {
    const { total, pending } = this;
    return total === null || pending === 0
      ? total
      : addDecimals(total, { ...total, units: pending });
  }
}

class Extreme implements Accumulator {
  private readonly arg: Evaluate<Value>;
  private readonly compare: Comparator<Value>;
  private readonly direction: number;
  private best: Value = null;
  /** A number of a batch, times `direction`, cannot win unless it is above this. */
  private bound = Number.NEGATIVE_INFINITY;

  /** The greatest value wins if `direction` is 1 and the least if it is -1, and of equal ones the first. */
  constructor(arg: Evaluate<Value>, compare: Comparator<Value>, direction: number) {
    this.arg = arg;
    this.compare = compare;
    this.direction = direction;
  }

  add(row: Row): number {
    return this.offer(this.arg(row));
  }

  addRun({ rows, column }: BatchSource, from: number, to: number): number {
    const source = column as BatchColumn;
    const { direction } = this;
    let bound = this.bound;
    for (let index = from; index < to; index += 1) {
      const position = direction * (source.numbers[rows[index] as number] as number);
      if (position > bound) bound = position;
    }
    if (bound === this.bound) return 0;
    this.bound = bound;
    return this.offer(source.valueOfNumber(direction * bound));
  }

  private offer(value: Value): number {
    const { best } = this;
    if (value === null) return 0;
    if (best !== null) {
      const order = this.direction === 1 ? this.compare(value, best) : this.compare(best, value);
      if (order <= 0) return 0;
    }
    this.best = detached(value);
    return sizeOf(value) - sizeOf(best);
  }

  result(): Value {
    return this.best;
  }
}

class First implements Accumulator {
  private readonly arg: Evaluate<Value>;
  private value: Value | undefined;

  constructor(arg: Evaluate<Value>) {
    this.arg = arg;
  }

  add(row: Row): number {
    if (this.value !== undefined) return 0;
    this.value = detached(this.arg(row));
    return sizeOf(this.value);
  }

  addRun(): number {
    return 0;
  }

  result(): Value {
    return this.value ?? null;
  }
}

function count(args: readonly Expression[]): AggregateColumn {
  const evaluators = args.map(storedValueOf);
  function sourceIn(input: BatchInput): BatchSource | null {
    // COUNT(*) comes with an integer literal.
    const [arg, ...others] = args.filter(({ literal }) => literal?.type !== "int");
    if (arg === undefined) return sourceOf(input, null);
    const column = others.length === 0 ? input.evaluated(arg) : null;
    return column && sourceOf(input, column);
  }
  return { type: numberType(mysqlTypes.longLong), start: () => new Count(evaluators), sourceIn };
}

function addReals(total: number, value: number): number {
  return total + value;
}

function sum(expr: Expr, plain: Expression, type: FieldType, input: Input): AggregateColumn {
  if (evalTypeOf(type) === "real") {
    const real = input.compileAsReal(expr);
    return {
      type: numberType(type.tp),
      start: () => new Fold(real, addReals),
      sourceIn: numbersOf(plain, "real"),
    };
  }
  // The client decodes the result by the type that it has declared.
  if (type.tp !== mysqlTypes.decimal) throw invalidRequest(`a sum cannot have type ${type.tp}`);
  const arg = input.compile(expr);
  if (storedTypeOf(arg.type) === "int") {
    const int = arg.as("int");
    return { type, start: () => new IntegerSum(int, addInts), sourceIn: numbersOf(arg, "int") };
  }
  const decimal = arg.as("decimal");
  return { type, start: () => new DecimalSum(decimal), sourceIn: numbersOf(arg, "decimal") };
}

function extreme(arg: Expression, type: FieldType, direction: 1 | -1): AggregateColumn {
  const evaluate = arg.as(storedTypeOf(type));
  const compare = extremeComparatorOf(type, arg);
  const start = (): Accumulator => new Extreme(evaluate, compare, direction);
  return isHybrid(type)
    ? { type, start }
    : { type, start, sourceIn: numbersOf(arg, storedTypeOf(type)) };
}

/** Unlike ORDER BY, MIN and MAX compare an ENUM or SET by its name. */
function extremeComparatorOf(type: FieldType, arg: Expression): Comparator<Value> {
  if (type.tp !== mysqlTypes.enum && type.tp !== mysqlTypes.set) {
    return comparatorOf(type, storedTypeOf(type));
  }
  const nameOf = hybridFormatter(arg.type);
  const compare = comparatorOf(type, "string");
  return (a, b) => compare(nameOf(a as Int), nameOf(b as Int));
}

function isSmall(value: Int): value is number {
  return typeof value === "number" && value >= 0 && value < 2 ** 31;
}

interface BitOperation {
  readonly initial: Int;
  ofNumbers(a: number, b: number): number;
  ofBigints(a: bigint, b: bigint): bigint;
}

const and: BitOperation = {
  initial: 2n ** 64n - 1n,
  ofNumbers: (a, b) => a & b,
  ofBigints: (a, b) => a & b,
};
const or: BitOperation = { initial: 0, ofNumbers: (a, b) => a | b, ofBigints: (a, b) => a | b };
const xor: BitOperation = { initial: 0, ofNumbers: (a, b) => a ^ b, ofBigints: (a, b) => a ^ b };

function bitwise(
  arg: Expression,
  { initial, ofNumbers, ofBigints }: BitOperation,
): AggregateColumn {
  const int = arg.as("int");
  const combine = (a: Int, b: Int): Int =>
    isSmall(a) && isSmall(b)
      ? ofNumbers(a, b)
      : toInt(BigInt.asUintN(64, ofBigints(BigInt(a), BigInt(b))));
  return {
    type: numberType(mysqlTypes.longLong, fieldFlags.unsigned),
    start: () => new Fold(int, combine, initial),
    sourceIn: numbersOf(arg, "int"),
  };
}

/** Returns the output columns of an aggregate function. AVG has two, its count and its sum. */
export function compileAggregate(expr: Expr, input: Input): AggregateColumn[] {
  if (expr.hasDistinct || !modesOverRows.includes(expr.aggFuncMode ?? 0)) {
    throw invalidRequest("the store does not implement DISTINCT aggregates or merge partial ones");
  }
  if (expr.tp === aggregateTypes.count)
    return [count(expr.children.map((arg) => input.compile(arg)))];
  const [child] = expr.children;
  const type = expr.fieldType ?? undefined;
  if (!child || !type)
    throw invalidRequest(`aggregate function ${expr.tp} lacks an argument or a type`);
  checkType(type);
  const arg = input.compile(child);
  // The Java client declares a TIMESTAMP result as DATETIME, but expects it in UTC, as TiKV sends it.
  const kept = arg.type.tp === mysqlTypes.timestamp ? arg.type : type;
  switch (expr.tp) {
    case aggregateTypes.sum:
      return [sum(child, arg, type, input)];
    case aggregateTypes.avg:
      return [count([arg]), sum(child, arg, type, input)];
    case aggregateTypes.min:
      return [extreme(arg, kept, -1)];
    case aggregateTypes.max:
      return [extreme(arg, kept, 1)];
    case aggregateTypes.first: {
      const evaluate = arg.as(storedTypeOf(kept));
      // The row that starts a group gives its value, but the row path decodes the column of every row.
      const sourceIn = (batchInput: BatchInput): BatchSource | null => {
        const column = arg.column === undefined ? null : batchInput.column(arg.column);
        return column && sourceOf(batchInput, null);
      };
      return [{ type: kept, start: () => new First(evaluate), sourceIn }];
    }
    case aggregateTypes.bitAnd:
      return [bitwise(arg, and)];
    case aggregateTypes.bitOr:
      return [bitwise(arg, or)];
    case aggregateTypes.bitXor:
      return [bitwise(arg, xor)];
    default:
      throw invalidRequest(`the store does not implement aggregate function ${expr.tp}`);
  }
}
