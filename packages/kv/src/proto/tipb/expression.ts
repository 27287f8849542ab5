// Expressions and their types (tipb's expression.proto), and the columns of a table (schema.proto).

import type { Message } from "../codec.ts";
import {
  bool,
  bytes,
  enumeration,
  int32,
  int64,
  many,
  one,
  repeated,
  string,
  uint32,
  type Values,
} from "../field.ts";
import { message, recursive } from "../message.ts";

const fieldType = {
  tp: int32(1),
  flag: uint32(2),
  flen: int32(3),
  decimal: int32(4),
  collate: int32(5),
  charset: string(6),
  elems: repeated(string(7)),
  array: bool(8),
};
export interface FieldType extends Values<typeof fieldType> {}
export const FieldType = message<FieldType>("tipb.FieldType", fieldType);

const columnInfo = {
  columnId: int64(1),
  tp: int32(2),
  collation: int32(3),
  columnLen: int32(4),
  decimal: int32(5),
  flag: int32(6),
  elems: repeated(string(7)),
  defaultVal: bytes(8),
  pkHandle: bool(21),
  array: bool(22),
};
export interface ColumnInfo extends Values<typeof columnInfo> {}
export const ColumnInfo = message<ColumnInfo>("tipb.ColumnInfo", columnInfo);

export interface Expr {
  readonly tp: number;
  readonly val: Uint8Array;
  readonly children: readonly Expr[];
  readonly sig: number;
  readonly fieldType: FieldType | null;
  readonly hasDistinct: boolean;
  readonly orderBy: readonly ByItem[];
  readonly aggFuncMode: number;
}

export interface ByItem {
  readonly expr: Expr | null;
  readonly desc: boolean;
}

const nestedExpr: Message<Expr> = recursive("tipb.Expr", () => Expr);

export const ByItem = message<ByItem>("tipb.ByItem", { expr: one(1, nestedExpr), desc: bool(2) });

export const Expr = message<Expr>("tipb.Expr", {
  tp: enumeration(1),
  val: bytes(2),
  children: many(3, nestedExpr),
  sig: enumeration(4),
  fieldType: one(5, FieldType),
  hasDistinct: bool(7),
  orderBy: many(8, ByItem),
  aggFuncMode: enumeration(9),
});
