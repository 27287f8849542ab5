// Keeps the first rows in an order. It collects candidates, and from time to time sorts them and drops
// those beyond the limit. Of equal rows, the one scanned first wins.

import type { BatchInput, PushRun } from "../batch/batch.ts";
import type { Evaluate, Expression } from "../expressions/expression.ts";
import { mapValue, storedTypeOf } from "../expressions/typed.ts";
import type { TopN } from "../request.ts";
import { comparatorOf } from "../types/compare.ts";
import { mysqlTypes } from "../types/field-type.ts";
import type { Row, Value } from "../types/value.ts";
import { Grouping, type GroupKey } from "./group-key.ts";
import {
  detached,
  heldBytesMaxOf,
  type Input,
  type Sink,
  type Stage,
  sizeOf,
  storedValueOf,
} from "./stage.ts";

/** Sorting fewer rows than this is not worth the call. */
const batchMin = 64;
/** More rows than this take too long to sort in one step, so they are passed on in sorted runs. */
export const heldRowsMax = 32_768;

interface Candidate {
  readonly keys: Row;
  readonly row: Row;
  readonly bytes: number;
}

function bytesOf(values: Row): number {
  return values.reduce<number>((bytes, value) => bytes + sizeOf(value), 64);
}

/** An expression of type FLOAT is computed as a double, but TiDB sorts it with single precision. */
function sortKeyOf(expression: Expression): Evaluate<Value> {
  if (expression.type.tp !== mysqlTypes.float) return storedValueOf(expression);
  return mapValue(expression.as("real"), Math.fround);
}

/** With `partitionBy`, the limit applies to each run of rows with the same key. */
export function topN(executor: TopN, input: Input): Stage {
  const rowsMax = Number(executor.limit);
  const partitions = new Grouping(executor.partitionBy.map(({ expr }) => input.compile(expr)));
  const order = executor.orderBy.map(({ expr, desc }, index) => {
    const expression = input.compile(expr);
    const compare = comparatorOf(expression.type, storedTypeOf(expression.type));
    return {
      index,
      expression,
      evaluate: sortKeyOf(expression),
      compare,
      direction: desc ? -1 : 1,
    };
  });

  function compareKeys(a: Row, b: Row): number {
    for (const { index, compare, direction } of order) {
      const result = compare(a[index] ?? null, b[index] ?? null);
      if (result !== 0) return result * direction;
    }
    return 0;
  }

  function open(next: Sink, decodeRest: () => void): Sink {
    const keys: Value[] = order.map(() => null);
    let candidates: Candidate[] = [];
    let bytes = 0;
    /** A row is no candidate unless it sorts before these keys. */
    let cutoff: Row | undefined;
    let partition: GroupKey | undefined;

    function prune(): void {
      candidates.sort((a, b) => compareKeys(a.keys, b.keys));
      if (candidates.length < rowsMax) return;
      candidates.length = rowsMax;
      cutoff = candidates.at(-1)?.keys;
      bytes = candidates.reduce((sum, candidate) => sum + candidate.bytes, 0);
    }

    function flush(): boolean {
      prune();
      const sorted = candidates;
      candidates = [];
      bytes = 0;
      return sorted.every(({ row }) => {
        input.context.budget.startRow();
        return next.push(row);
      });
    }

    function push(row: Row): boolean {
      if (rowsMax === 0) return false;
      const key = partitions.keyOf(row);
      if (key !== partition) {
        if (!flush()) return false;
        partition = key;
        cutoff = undefined;
      }
      for (const { index, evaluate } of order) keys[index] = evaluate(row);
      if (cutoff !== undefined && compareKeys(keys, cutoff) >= 0) return true;
      decodeRest();
      const candidate = {
        keys: keys.map(detached),
        row: row.map(detached),
        bytes: bytesOf(keys) + bytesOf(row),
      };
      candidates.push(candidate);
      bytes += candidate.bytes;
      if (candidates.length >= Math.max(2 * rowsMax, batchMin)) prune();
      return (bytes <= heldBytesMaxOf(input) && candidates.length < heldRowsMax) || flush();
    }

    /** Takes the rows whose first key alone shows that they are no candidates. */
    function runs(batchInput: BatchInput): PushRun | null {
      const [column] = batchInput.allEvaluated(order.map(({ expression }) => expression)) ?? [];
      if (column === undefined || column.isText || executor.partitionBy.length > 0) return null;
      const direction = order[0]?.direction ?? 1;
      const { rows } = batchInput.batch.selected;
      const nullPosition = Number.NEGATIVE_INFINITY;
      return (from, to) => {
        const last = cutoff?.[0];
        if (last === undefined) return from;
        const bound = direction * (last === null ? nullPosition : column.positionOf(last));
        // An infinite cutoff could not be told from NULL.
        if (last !== null && !Number.isFinite(bound)) return from;
        for (let index = from; index < to; index += 1) {
          const number = column.numbers[rows[index] as number] as number;
          const position = direction * (Number.isNaN(number) ? nullPosition : number);
          if (position < bound || (position === bound && order.length > 1)) return index;
        }
        return to;
      };
    }

    return { push, runs, finish: flush };
  }

  return { types: null, keepsRows: true, open };
}
