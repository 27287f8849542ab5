// Expressions and their types (tipb's expression.proto), and the columns of a table (schema.proto).

import type { Message } from "../codec.ts";
import {
  bool,
  bytes,
  enumeration,
  harmless,
  int32,
  int64,
  many,
  one,
  refused,
  repeated,
  string,
  uint32,
  type Values,
} from "../field.ts";
import { recursive, strictMessage } from "../message.ts";

const storedAsElements = "an index holds each element of an array alone, and `tp` is its type";

const fieldType = {
  tp: int32(1),
  flag: uint32(2),
  flen: int32(3),
  decimal: int32(4),
  collate: int32(5),
  charset: string(6),
  elems: repeated(string(7)),
  array: harmless(8, storedAsElements),
};
export interface FieldType extends Values<typeof fieldType> {}
export const FieldType = strictMessage<FieldType>("tipb.FieldType", fieldType);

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
  array: harmless(22, storedAsElements),
};
export interface ColumnInfo extends Values<typeof columnInfo> {}
export const ColumnInfo = strictMessage<ColumnInfo>("tipb.ColumnInfo", columnInfo);

export interface Expr {
  readonly tp: number;
  readonly val: Uint8Array;
  readonly children: readonly Expr[];
  readonly sig: number;
  readonly fieldType: FieldType | null;
  readonly hasDistinct: boolean;
  readonly aggFuncMode: number;
}

const nestedExpr: Message<Expr> = recursive("tipb.Expr", () => Expr);

export const Expr = strictMessage<Expr>("tipb.Expr", {
  tp: enumeration(1),
  val: bytes(2),
  children: many(3, nestedExpr),
  sig: enumeration(4),
  fieldType: one(5, FieldType),
  rpnArgsLen: refused(6),
  hasDistinct: bool(7),
  orderBy: refused(8),
  aggFuncMode: enumeration(9),
});

const byItem = {
  expr: one(1, Expr),
  desc: bool(2),
  rpnExpr: refused(3),
};
export interface ByItem extends Values<typeof byItem> {}
export const ByItem = strictMessage<ByItem>("tipb.ByItem", byItem);
