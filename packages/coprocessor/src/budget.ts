// Limits what one evaluation may hold and do. Every string, JSON document and vector that an expression
// reads or produces passes through here, so a function needs no checks of its own.

import type { Evaluate, Expression } from "./expressions/expression.ts";
import type { EvalType } from "./types/field-type.ts";
import type { Json, Value, Values } from "./types/value.ts";

export interface Limits {
  /** The bytes of one value. */
  readonly valueBytesMax: number;
  /** The bytes of the values that a row's expressions hold at one time. */
  readonly heldBytesMax: number;
  /** The bytes of one row of the result, which can repeat a column many times. */
  readonly outputRowBytesMax: number;
  /** The bytes that an aggregation or a top N holds before it passes its rows on. The default is 32 MiB. */
  readonly stageBytesMax?: number;
  /** The bytes of the whole result. */
  readonly responseBytesMax: number;
  /** The bytes of all values that pass through expressions, for one row and for all rows. */
  readonly rowWorkMax: number;
  readonly workMax: number;
  /** The thread's memory outside its heap, which the heap limit does not cover. */
  readonly externalBytesMax: number;
}

const none = Number.POSITIVE_INFINITY;

export const noLimits: Limits = {
  valueBytesMax: none,
  heldBytesMax: none,
  outputRowBytesMax: none,
  responseBytesMax: none,
  rowWorkMax: none,
  workMax: none,
  externalBytesMax: none,
};

/** It is no `SqlError`, so nothing turns it into a warning. The caller may retry with higher limits. */
export class OverBudget extends Error {
  override readonly name = "OverBudget";

  constructor(what: string, limit: number) {
    super(`${what} has more than ${limit} bytes`);
  }
}

export function checkResponseSize(bytes: number, { responseBytesMax }: Limits): void {
  if (bytes > responseBytesMax)
    throw new OverBudget("the response from one region", responseBytesMax);
}

/** A small value can keep a large one alive, as a substring does, so memory is also measured. */
const workPerMeasurement = 16 * 1024 * 1024;

/**
 * The time is checked after this much effort, which is counted in bytes of strings. A small request may
 * handle as many in one row, so slow rows are checked one by one.
 */
const effortPerTimeCheck = 4096;
const effortOfRow = 32;
const effortOfCall = 64;

/** What a budget asks of the thread that it runs on. */
export interface Gauges {
  /** Measures what `Limits.externalBytesMax` limits. */
  externalBytes?(): number;
  /** Called between rows, the more often the more they cost. It throws to end the evaluation. */
  checkTime?(): void;
}

export class Budget {
  readonly limits: Limits;
  #gauges: Gauges;
  #effortPerRow = effortOfRow;
  #effort = 0;
  #held = 0;
  #work = 0;
  #workBeforeRow = 0;
  #measuredWork = 0;
  #meters = 0;

  constructor(limits: Limits, gauges: Gauges) {
    this.limits = limits;
    this.#gauges = gauges;
  }

  get work(): number {
    return this.#work;
  }

  /** A row whose expressions read no more bytes than this stays within its limits. */
  get rowBytesMax(): number {
    const { heldBytesMax, rowWorkMax, valueBytesMax } = this.limits;
    return Math.min(heldBytesMax, rowWorkMax, valueBytesMax);
  }

  /** Starts another evaluation of the same expressions, whose compilation has taken `work`. */
  restart(work: number, gauges: Gauges): void {
    this.#gauges = gauges;
    this.#held = 0;
    this.#work = work;
    this.#workBeforeRow = 0;
    this.#measuredWork = 0;
    this.#effort = 0;
  }

  /** Notes that each row has this many more columns or operands to handle. */
  widenRows(count: number): void {
    this.#effortPerRow += count;
  }

  startRow(): void {
    this.#effort += this.#effortPerRow + this.#work - this.#workBeforeRow;
    this.#held = 0;
    this.#workBeforeRow = this.#work;
    if (this.#effort < effortPerTimeCheck) return;
    this.#effort = 0;
    this.#gauges.checkTime?.();
  }

  hasRoomFor(work: number): boolean {
    return this.#work + work <= this.limits.workMax;
  }

  /** Counts the work of whole rows, each of which has kept to `rowBytesMax`. */
  spendOnRows(work: number): void {
    this.#work += work;
    this.#workBeforeRow += work;
    this.spend(0);
  }

  /** Counts work that is worth as much as handling this many bytes. */
  spend(bytes: number): void {
    const { externalBytesMax, rowWorkMax, workMax } = this.limits;
    this.#work += bytes;
    if (this.#work > workMax) throw new OverBudget("the work for the request", workMax);
    if (this.#work - this.#workBeforeRow > rowWorkMax)
      throw new OverBudget("the work for one row", rowWorkMax);
    if (this.#work - this.#measuredWork < workPerMeasurement) return;
    this.#measuredWork = this.#work;
    if ((this.#gauges.externalBytes?.() ?? 0) > externalBytesMax)
      throw new OverBudget("the memory of the request's thread", externalBytesMax);
  }

  /** Returns the expression with its values of varying size counted. */
  meter(expression: Expression): Expression {
    const as = <Type extends EvalType>(type: Type): Evaluate<Values[Type]> => {
      const evaluate = expression.as(type);
      this.#effortPerRow += 1;
      if (type !== "string" && type !== "json" && type !== "vector") return evaluate;
      this.#meters += 1;
      return (row) => {
        const value = evaluate(row);
        if (value !== null) this.#hold(bytesOf(value as string | Json | Float32Array));
        return value;
      };
    };
    return { ...expression, as };
  }

  /** Builds the evaluator of a call, whose arguments are no longer held once it has returned. */
  call(build: () => Evaluate<Value>): Evaluate<Value> {
    this.#effortPerRow += effortOfCall;
    const metersBefore = this.#meters;
    const evaluate = build();
    if (this.#meters === metersBefore) return evaluate;
    return (row) => {
      const held = this.#held;
      const value = evaluate(row);
      this.#held = held;
      return value;
    };
  }

  #hold(bytes: number): void {
    const { heldBytesMax, valueBytesMax } = this.limits;
    if (bytes > valueBytesMax) throw new OverBudget("a value of an expression", valueBytesMax);
    this.#held += bytes;
    if (this.#held > heldBytesMax) throw new OverBudget("a row's set of values", heldBytesMax);
    this.spend(bytes);
  }
}

function bytesOf(value: string | Json | Float32Array): number {
  if (typeof value === "string") return value.length;
  return value instanceof Float32Array ? value.byteLength : value.bytes.length;
}
