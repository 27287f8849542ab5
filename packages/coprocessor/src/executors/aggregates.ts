// The aggregate functions, in the partial form that TiDB merges.

import type { Expr } from "../expressions/expr.ts";
import type { Evaluate, Expression } from "../expressions/expression.ts";
import { hybridFormatter, storedTypeOf } from "../expressions/typed.ts";
import { type Comparator, comparatorOf } from "../types/compare.ts";
import { addDecimals, decimalFromInt } from "../types/decimal.ts";
import { evalTypeOf, type FieldType, fieldFlags, mysqlTypes } from "../types/field-type.ts";
import { addInts } from "../types/int.ts";
import { type Decimal, type Int, type Row, toInt, type Value } from "../types/value.ts";
import {
  detached,
  type Input,
  invalidRequest,
  numberType,
  sizeOf,
  storedValueOf,
} from "./stage.ts";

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

/** The state of one output column for one group. */
export interface Accumulator {
  /** Returns by how many bytes the state has grown. */
  add(row: Row): number;
  result(): Value;
}

export interface AggregateColumn {
  readonly type: FieldType;
  start(): Accumulator;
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

  result(): Value {
    return this.count;
  }
}

/** Combines the values that are not NULL, and gives its initial value if there are none. */
class Fold<Type extends Value> implements Accumulator {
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
    if (value !== null) this.total = this.total === null ? value : this.combine(this.total, value);
    return 0;
  }

  result(): Value {
    return this.total;
  }
}

class IntegerSum extends Fold<Int> {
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
    const isAlike = scale === this.total?.scale && resultScale === this.total.resultScale;
    if (isAlike && typeof units === "number" && Number.isSafeInteger(this.pending + units)) {
      this.pending += units;
      return 0;
    }
    const total = this.result();
    this.total = total === null ? value : addDecimals(total, value);
    this.pending = 0;
    return 0;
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
  private best: Value = null;

  /** The value that `compare` puts last wins, and of equal ones the first. */
  constructor(arg: Evaluate<Value>, compare: Comparator<Value>) {
    this.arg = arg;
    this.compare = compare;
  }

  add(row: Row): number {
    const { best } = this;
    const value = this.arg(row);
    if (value === null || (best !== null && this.compare(value, best) <= 0)) return 0;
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

  result(): Value {
    return this.value ?? null;
  }
}

function count(args: readonly Expression[]): AggregateColumn {
  const evaluators = args.map(storedValueOf);
  return { type: numberType(mysqlTypes.longLong), start: () => new Count(evaluators) };
}

function addReals(total: number, value: number): number {
  return total + value;
}

function sum(expr: Expr, type: FieldType, input: Input): AggregateColumn {
  if (evalTypeOf(type) === "real") {
    const real = input.compileAsReal(expr);
    return { type: numberType(type.tp), start: () => new Fold(real, addReals) };
  }
  // The client decodes the result by the type that it has declared.
  if (type.tp !== mysqlTypes.decimal) throw invalidRequest(`a sum cannot have type ${type.tp}`);
  const arg = input.compile(expr);
  if (storedTypeOf(arg.type) === "int") {
    const int = arg.as("int");
    return { type, start: () => new IntegerSum(int, addInts) };
  }
  const decimal = arg.as("decimal");
  return { type, start: () => new DecimalSum(decimal) };
}

function extreme(arg: Expression, type: FieldType, direction: 1 | -1): AggregateColumn {
  const evaluate = arg.as(storedTypeOf(type));
  const ascending = extremeComparatorOf(type, arg);
  const compare: Comparator<Value> = direction === 1 ? ascending : (a, b) => ascending(b, a);
  return { type, start: () => new Extreme(evaluate, compare) };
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
  const arg = input.compile(child);
  // The Java client declares a TIMESTAMP result as DATETIME, but expects it in UTC, as TiKV sends it.
  const kept = arg.type.tp === mysqlTypes.timestamp ? arg.type : type;
  switch (expr.tp) {
    case aggregateTypes.sum:
      return [sum(child, type, input)];
    case aggregateTypes.avg:
      return [count([arg]), sum(child, type, input)];
    case aggregateTypes.min:
      return [extreme(arg, kept, -1)];
    case aggregateTypes.max:
      return [extreme(arg, kept, 1)];
    case aggregateTypes.first: {
      const evaluate = arg.as(storedTypeOf(kept));
      return [{ type: kept, start: () => new First(evaluate) }];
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
