// The interface of the decoders of table rows and of index entries.

import { storedTypeOf } from "../expressions/typed.ts";
import type { ColumnInfo } from "../request.ts";
import { type FieldType, hasFlag } from "../types/field-type.ts";
import type { Int, Value } from "../types/value.ts";
import { undecodable } from "./datum.ts";
import { asUnsigned } from "./values.ts";

/** The ids of the columns that TiDB adds to those of a table. Only older versions send -2. */
export const extraColumnIds = { handle: -1n, partitionId: -2n, physicalTableId: -3n } as const;

export interface PairDecoder {
  readonly types: readonly FieldType[];
  /** True if a column that `column` was called for comes from the key. */
  readonly readsKeys: boolean;
  /** Moves to a pair, whose value lies between `start` and `end`. It decodes no column yet. */
  load(key: Buffer, value: Buffer, start: number, end: number): void;
  /** Returns a function that decodes a column of the current pair. */
  column(index: number): () => Value;
}

export function isHandleColumn(column: ColumnInfo): boolean {
  return column.pkHandle || column.columnId === extraColumnIds.handle;
}

export function isTableIdColumn({ columnId }: ColumnInfo): boolean {
  return columnId === extraColumnIds.physicalTableId || columnId === extraColumnIds.partitionId;
}

export function fieldTypeOf(column: ColumnInfo): FieldType {
  const { tp, flag, columnLen: flen, decimal, collation: collate, elems } = column;
  return { tp, flag, flen, decimal, collate, charset: "", elems };
}

/** Handles and table ids are stored as signed integers, even for an unsigned column. */
export function intHandleConverterOf(type: FieldType): (stored: Int) => Int {
  if (storedTypeOf(type) !== "int")
    throw undecodable(`a handle or table id as MySQL type ${type.tp}`);
  return hasFlag(type, "unsigned") ? asUnsigned : (stored) => stored;
}
