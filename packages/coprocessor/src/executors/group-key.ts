// The keys by which rows are grouped and partitioned. TiDB merges what the store sends, so a key may
// keep equal values apart, but must not join values that one of TiDB's aggregations keeps apart.

import type { BatchColumn } from "../batch/column.ts";
import type { Pairs } from "../codec/pairs.ts";
import type { Evaluate, Expression } from "../expressions/expression.ts";
import { storedTypeOf } from "../expressions/typed.ts";
import { collationOf } from "../types/collation.ts";
import { printedScaleOf } from "../types/decimal.ts";
import type { FieldType } from "../types/field-type.ts";
import { jsonHashKey } from "../types/json.ts";
import { packTime } from "../types/time.ts";
import type { Bytes, Decimal, Duration, Json, Row, Time, Value } from "../types/value.ts";
import { encodeVector } from "../types/vector.ts";
import { storedValueOf } from "./stage.ts";

/** Keys compare with `===`, and work as those of a Map. */
export type GroupKey = number | bigint | string | null;

/** TiDB's hash aggregation keeps 1.0 apart from 1.00. */
function scaledKey(value: Decimal): string {
  return `${value.units} ${value.scale} ${printedScaleOf(value)}`;
}

/**
 * TiDB compares `IFNULL(doc->'$.a', 0)` under utf8mb4_bin, but sends it with the connection's collation.
 * A COLLATE clause gives the same request, so the store cannot know which values are equal.
 */
function hasUncertainCollation({ origin }: Expression): boolean {
  if (!origin || !/^(?:If|IfNull|Coalesce)String$/.test(origin.signature)) return false;
  return origin.args.some((arg) => arg.origin?.signature === "CastJsonAsString");
}

function keyFunctionOf(expression: Expression): (value: Value) => GroupKey {
  const { type } = expression;
  switch (storedTypeOf(type)) {
    case "int":
    case "real":
      return (value) => value as number | bigint;
    case "decimal":
      return (value) => scaledKey(value as Decimal);
    case "string": {
      if (hasUncertainCollation(expression)) return (value) => value as Bytes;
      const collation = collationOf(type.collate);
      return (value) => collation.sortKey(value as Bytes);
    }
    case "time":
      return (value) => packTime(value as Time);
    case "duration":
      return (value) => (value as Duration).microseconds;
    case "json":
      return (value) => jsonHashKey(value as Json);
    case "vector":
      return (value) => encodeVector(value as Float32Array).toString("latin1");
  }
}

export class Grouping {
  readonly types: readonly FieldType[];
  /** The values of the expressions for the row that `keyOf` was last given. */
  readonly values: Value[];
  private readonly parts: readonly { evaluate: Evaluate<Value>; toKey(value: Value): GroupKey }[];

  constructor(expressions: readonly Expression[]) {
    this.types = expressions.map(({ type }) => type);
    this.values = expressions.map(() => null);
    this.parts = expressions.map((expression) => ({
      evaluate: storedValueOf(expression),
      toKey: keyFunctionOf(expression),
    }));
  }

  keyOf(row: Row): GroupKey {
    if (this.parts.length === 0) return "";
    let index = 0;
    for (const { evaluate } of this.parts) this.values[index++] = evaluate(row);
    return this.keyOfValues();
  }

  /** Like `keyOf`, for a row of a batch that has a column for each expression. */
  keyAt(columns: readonly BatchColumn[], row: number, pairs: Pairs): GroupKey {
    let index = 0;
    for (const column of columns) this.values[index++] = column.valueAt(row, pairs);
    return this.keyOfValues();
  }

  private keyOfValues(): GroupKey {
    if (this.parts.length === 1) return this.partOfKey(0);
    let joined = "";
    for (let index = 0; index < this.parts.length; index += 1) {
      const key = this.partOfKey(index);
      // No part has a character above U+00FF, so none can be mistaken for these separators.
      joined += key === null ? "\u0101" : `${key}\u0100`;
    }
    return joined;
  }

  private partOfKey(index: number): GroupKey {
    const value = this.values[index] ?? null;
    return value === null ? null : (this.parts[index]?.toKey(value) ?? null);
  }
}
