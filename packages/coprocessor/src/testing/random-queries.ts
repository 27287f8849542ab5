// Random tables and requests, with the values and the damage that the batch path must leave to the row path.

import type { Random } from "@sampan/env";
import { DatumWriter, datumFlags } from "../codec/datum.ts";
import { datumEncoderOf } from "../codec/values.ts";
import { aggregateTypes } from "../executors/aggregates.ts";
import { type Expr, exprTypes } from "../expressions/expr.ts";
import type { DagRequest, Executor } from "../request.ts";
import { encodeDecimal } from "../types/decimal-codec.ts";
import { nanosecondsOf } from "../types/duration.ts";
import { evalTypeOf, type FieldType, hasFlag, mysqlTypes } from "../types/field-type.ts";
import { makeTime, packTime, zeroTime } from "../types/time.ts";
import type { Bytes, Decimal, Duration, Int, Time, Value } from "../types/value.ts";
import { callExpr, columnExpr, fieldType, intExpr, testContext, types } from "./expressions.ts";
import {
  columnInfo,
  dagRequest,
  executor,
  hex,
  indexScan,
  type Pair,
  tableScan,
} from "./requests.ts";

const columnTypes: readonly FieldType[] = [
  types.int,
  fieldType("long"),
  types.unsigned,
  types.real,
  fieldType("float"),
  fieldType("decimal", { flen: 12, decimal: 2 }),
  fieldType("decimal", { flen: 30, decimal: 10 }),
  types.string,
  types.string,
  types.binary,
  fieldType("varchar", { collate: -45 }),
  fieldType("date"),
  fieldType("datetime", { decimal: 6 }),
  fieldType("timestamp", { decimal: 2 }),
  fieldType("duration", { decimal: 0 }),
];

const safe = Number.MAX_SAFE_INTEGER;
const texts = ["", " ", "a", "a ", "a\t", "A", "ab", "b  ", "\xc3\xa9", "1x", "5", "row".repeat(9)];
const context = testContext();

export class RandomTable {
  readonly pairs: Pair[];
  #random: Random;
  /** One value or row in this many is unusual. */
  readonly #rarity: number;
  readonly #types: FieldType[];
  readonly #scan: Executor;

  constructor(random: Random) {
    this.#random = random;
    this.#rarity = this.#pick([8, 100, 100_000]);
    const stored = this.#list(1, 4, () => this.#pick(columnTypes));
    // The last column is the handle.
    this.#types = [...stored, types.int];
    const isIndex = random.int(6) === 0;
    const columns = this.#types.map((type, at) =>
      columnInfo(at + 1, type, {
        pkHandle: at === stored.length,
        defaultVal: random.int(2) === 0 ? hex("") : datumOf(type, this.#value(type)),
      }),
    );
    const isDamaged = random.int(8) === 0;
    const repeats = this.#pick([1, 1, 12]);
    let values: Value[] = [];
    this.pairs = Array.from(
      { length: 20 + random.int(random.int(4) === 0 ? 230 : 60) },
      (_, handle) => {
        if (handle % repeats === 0) values = stored.map((type) => this.#nullOr(type));
        const pair = isIndex ? entryOf(stored, values, handle) : this.#row(values, handle);
        if (isDamaged && random.int(60) === 0) {
          const bytes = this.#pick(pair);
          const at = random.int(bytes.length);
          // With ids that repeat or are out of order, the cell that is found depends on the row before.
          const isId =
            bytes[0] === 128 && (at === 2 || at === 4 || (at >= 6 && at < 6 + stored.length));
          if (!isId) bytes[at] = random.int(256);
        }
        return pair;
      },
    );
    this.#scan = (isIndex ? indexScan : tableScan)(columns);
  }

  request(random: Random): DagRequest {
    this.#random = random;
    const stages = random.int(4) === 0 ? [] : [this.#selection()];
    const { rest, width } = this.#rest();
    return dagRequest([this.#scan, ...stages, ...rest], width, {
      encodeType: random.int(2),
      timeZoneOffset: this.#pick([0n, 0n, 19_800n]),
      collectRangeCounts: true,
      collectExecutionSummaries: true,
      ...(random.int(8) === 0 && { flags: 0n }),
    });
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.int(items.length)] as Item;
  }

  #list<Item>(min: number, max: number, make: () => Item): Item[] {
    return Array.from({ length: min + this.#random.int(max - min + 1) }, make);
  }

  #nullOr(type: FieldType): Value {
    return this.#random.int(8) === 0 ? null : this.#value(type);
  }

  #value(type: FieldType, isUnusual = this.#random.int(this.#rarity) === 0): NonNullable<Value> {
    const small = this.#random.int(7) - 3;
    switch (evalTypeOf(type)) {
      case "int":
        if (hasFlag(type, "unsigned"))
          return isUnusual ? 2n ** 64n - 1n : this.#pick([small + 3, 200, 2 ** 31, safe]);
        if (isUnusual) return this.#pick([2n ** 53n, 2n ** 53n + 1n, -(2n ** 63n)]);
        return this.#pick([small, small, -200, 70_000, safe, -safe]);
      case "real":
        if (isUnusual)
          return this.#pick([Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, Number.NaN]);
        return this.#pick([small, small / 10, -0, 1e17]);
      case "decimal": {
        const scale = type.decimal;
        if (!isUnusual)
          return { units: this.#pick([small, small * 100, 4e15, -1_234_567_891]), scale };
        const units = this.#pick([small * 10, small * 10 + 5, 2 ** 52, 10n ** 19n]);
        return { units, scale: scale + this.#random.int(3) - 1 };
      }
      case "time": {
        const { tp, decimal } = type;
        if (isUnusual && small < 0) return zeroTime(tp, decimal);
        const year = isUnusual ? this.#pick([1000, 2024, 9999]) : this.#pick([1999, 2024]);
        if (tp === mysqlTypes.date && !isUnusual)
          return makeTime(year, 2, small + 4, 0, 0, 0, 0, tp, 0);
        const microsecond = isUnusual ? 250_001 : this.#pick([0, 250_000]);
        return makeTime(year, 12, 31, 23, 59, 56 + small, microsecond, tp, decimal);
      }
      case "duration":
        return { microseconds: small * 1e6, fsp: 0 };
      default:
        return isUnusual ? "long".repeat(70) : this.#pick(texts);
    }
  }

  #row(values: readonly Value[], handle: number): Pair {
    const writer = new DatumWriter();
    writer.latin1("t\x80\0\0\0\0\0\0\x01_r");
    writer.int(this.#random.int(this.#rarity) === 0 ? -(2n ** 60n) : handle - 9);
    const key = writer.take();
    // A row may be older than its last column, or than the new format.
    const isOld = (): boolean => this.#random.int(2 * this.#rarity) === 0;
    const columns = (isOld() ? values.slice(0, -1) : values).map((value, at) => ({
      id: at + 1,
      type: this.#types[at] as FieldType,
      value,
    }));
    if (columns.length > 0 && isOld()) {
      const parts = columns.flatMap(({ id, type, value }) => [
        datumOf(types.int, id),
        datumOf(type, value),
      ]);
      return [key, Buffer.concat(parts)];
    }
    const nulls = columns.filter(({ value }) => value === null);
    const others = columns.filter(({ value }) => value !== null);
    const cells = others.map(({ type, value }) => cellOf(type, value));
    const header = [
      128,
      0,
      others.length,
      0,
      nulls.length,
      0,
      ...[...others, ...nulls].map(({ id }) => id),
    ];
    let end = 0;
    for (const { length } of cells) {
      end += length;
      header.push(end & 0xff, end >> 8);
    }
    return [key, Buffer.concat([Buffer.from(header), ...cells])];
  }

  #column(): Expr & { readonly fieldType: FieldType } {
    const offset = this.#random.int(this.#types.length);
    const type = this.#types[offset] as FieldType;
    return { ...columnExpr(offset, type), fieldType: type };
  }

  #literal(type: FieldType): Expr {
    const isNull = this.#random.int(16) === 0;
    return literalOf(type, isNull ? null : this.#value(type, this.#random.int(4) === 0));
  }

  #condition(depth: number): Expr {
    const column = this.#column();
    const type = column.fieldType;
    const name = evalTypeOf(type).replace(/^./, (letter) => letter.toUpperCase());
    const result = { ...types.int, collate: type.collate };
    const inner = (): Expr => this.#condition(depth + 1);
    switch (this.#random.int(depth < 2 ? 12 : 9)) {
      case 0:
        return callExpr(`${name}IsNull`, result, column);
      case 1:
      case 2:
        return callExpr(
          `In${name}`,
          result,
          column,
          ...this.#list(1, 5, () => this.#literal(type)),
        );
      case 3:
        // This warns or fails for most strings.
        if (name === "String") return callExpr("CastStringAsInt", types.int, column);
        return callExpr(`NE${name}`, result, column, this.#literal(type));
      case 9:
      case 10:
        return callExpr(this.#pick(["LogicalAnd", "LogicalOr"]), types.int, inner(), inner());
      case 11: {
        const tests = [
          "UnaryNotInt",
          "IntIsTrue",
          "IntIsFalse",
          "IntIsTrueWithNull",
          "IntIsFalseWithNull",
        ];
        return callExpr(this.#pick(tests), types.int, inner());
      }
      default: {
        const other = this.#column();
        const isAlike = other.fieldType.tp === type.tp && this.#random.int(3) === 0;
        const args = [column, isAlike ? other : this.#literal(type)];
        const operator = this.#pick(["LT", "LE", "EQ", "NE", "GE", "GT"]);
        return callExpr(
          operator + name,
          result,
          ...(this.#random.int(3) === 0 ? args.reverse() : args),
        );
      }
    }
  }

  #selection(): Executor {
    return executor("selection", {
      selection: { conditions: this.#list(1, 2, () => this.#condition(0)) },
    });
  }

  #aggregate(): Expr {
    const column = this.#column();
    const evalType = evalTypeOf(column.fieldType);
    const name = this.#pick([
      "count",
      "count",
      "sum",
      "avg",
      "min",
      "max",
      "first",
      "bitXor",
    ] as const);
    const call = (type: FieldType, child: Expr = column): Expr => {
      return { tp: aggregateTypes[name], val: hex(""), children: [child], sig: 0, fieldType: type };
    };
    if (name === "count") return call(types.int, this.#pick([column, intExpr(1)]));
    if (name === "bitXor") return call(types.unsigned, evalType === "int" ? column : intExpr(1));
    if (name !== "sum" && name !== "avg") return call(column.fieldType);
    return call(evalType === "int" || evalType === "decimal" ? types.decimal : types.real);
  }

  /** Returns the stages after the filter, and the number of their columns. */
  #rest(): { rest: Executor[]; width: number } {
    const limit = BigInt(this.#random.int(100));
    const limited = executor("limit", { limit: { limit, partitionBy: [], truncateKeyExpr: [] } });
    const width = this.#types.length;
    switch (this.#random.int(8)) {
      case 0:
        return { rest: [], width };
      case 1:
        return { rest: [limited], width };
      case 2: {
        const exprs = this.#list(1, 3, () => this.#column());
        const projection = executor("projection", { projection: { exprs } });
        return { rest: this.#pick([[projection], [projection, limited]]), width: exprs.length };
      }
      case 3: {
        const orderBy = this.#list(1, 2, () => ({
          expr: this.#column(),
          desc: this.#pick([true, false]),
        }));
        const topN = { orderBy, limit: limit / 4n, partitionBy: [] };
        return { rest: [executor("topN", { topN })], width };
      }
      default: {
        const aggFunc = this.#list(1, 3, () => this.#aggregate());
        const groupBy = this.#list(0, 2, () => this.#column());
        const type = this.#pick([
          "hashAggregation",
          "hashAggregation",
          "streamAggregation",
        ] as const);
        const stage = executor(type, { aggregation: { aggFunc, groupBy } });
        const averages = aggFunc.filter(({ tp }) => tp === aggregateTypes.avg).length;
        const rest = this.#pick([[stage], [stage], [stage, limited]]);
        return { rest, width: aggFunc.length + averages + groupBy.length };
      }
    }
  }
}

function datumOf(type: FieldType, value: Value): Buffer {
  const writer = new DatumWriter();
  datumEncoderOf(type, context)(writer, value);
  return writer.take();
}

function entryOf(columns: readonly FieldType[], values: readonly Value[], handle: number): Pair {
  const writer = new DatumWriter();
  writer.latin1("t\x80\0\0\0\0\0\0\x01_i\x80\0\0\0\0\0\0\x01");
  for (const [at, type] of columns.entries()) writer.raw(datumOf(type, values[at] ?? null));
  writer.byte(datumFlags.int);
  writer.int(handle);
  return [writer.take(), Buffer.from("0")];
}

/** An integer cell has the fewest of 1, 2, 4 and 8 bytes. */
function intCell(value: Int, isUnsigned: boolean): Buffer {
  const bits = BigInt(value);
  const fits = (length: number): boolean =>
    (isUnsigned ? BigInt.asUintN(8 * length, bits) : BigInt.asIntN(8 * length, bits)) === bits;
  const cell = Buffer.alloc(8);
  cell.writeBigUInt64LE(BigInt.asUintN(64, bits));
  return cell.subarray(0, [1, 2, 4].find(fits) ?? 8);
}

function cellOf(type: FieldType, value: Value): Buffer {
  switch (evalTypeOf(type)) {
    case "int":
      return intCell(value as Int, hasFlag(type, "unsigned"));
    case "real":
      return datumOf(type, value).subarray(1);
    case "decimal":
      return encodeDecimal(value as Decimal, type.flen + 10, (value as Decimal).scale);
    case "time":
      return intCell(packTime(value as Time), true);
    case "duration":
      return intCell(nanosecondsOf(value as Duration), false);
    default:
      return Buffer.from(value as Bytes, "latin1");
  }
}

function literalOf(type: FieldType, value: Value): Expr {
  const literal = (tp: number, val: Buffer): Expr => ({
    tp,
    val,
    children: [],
    sig: 0,
    fieldType: type,
  });
  if (value === null) return literal(exprTypes.null, hex(""));
  const payload = datumOf(type, value).subarray(1);
  switch (evalTypeOf(type)) {
    case "int":
      if (!hasFlag(type, "unsigned")) return intExpr(value as Int, type);
      return literal(exprTypes.uint64, hex((value as Int).toString(16).padStart(16, "0")));
    case "real":
      return literal(exprTypes.float64, payload);
    case "decimal":
      return { ...literal(exprTypes.decimal, payload), fieldType: types.decimal };
    case "time":
      return literal(exprTypes.time, payload);
    case "duration":
      return literal(exprTypes.duration, payload);
    default:
      return literal(exprTypes.string, Buffer.from(value as Bytes, "latin1"));
  }
}
