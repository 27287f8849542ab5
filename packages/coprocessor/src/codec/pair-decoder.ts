// The interface of the decoders of table rows and of index entries.

import { invalidRequest } from "../context.ts";
import { storedTypeOf } from "../expressions/typed.ts";
import type { ColumnInfo } from "../request.ts";
import { checkType } from "../types/check-type.ts";
import { type FieldType, hasFlag } from "../types/field-type.ts";
import type { Int, Value } from "../types/value.ts";
import { undecodable } from "./datum.ts";
import type { Pairs, PairView } from "./pairs.ts";
import type { CellRows } from "./row.ts";
import { asUnsigned } from "./values.ts";

/** The ids of the columns that TiDB adds to those of a table. Only older versions send -2. */
export const extraColumnIds = {
  handle: -1n,
  partitionId: -2n,
  physicalTableId: -3n,
  commitTs: -5n,
} as const;

export interface PairDecoder {
  readonly types: readonly FieldType[];
  /** True if each value must end with its row's commit timestamp. */
  readonly readsCommitTs: boolean;
  /** Moves to a pair, which must not change while its columns are read. It decodes no column yet. */
  load(pair: PairView): void;
  /** Forgets the buffers of the pairs. */
  unload(): void;
  /** Returns the pairs' cells, or null if it cannot. `load` accepts each row that the result has. */
  loadAll(pairs: Pairs): CellRows | null;
  /** Returns where a table's row has a column: in the cell with an id, in its integer handle, or neither. */
  placeOf(index: number): number | "handle" | null;
  /** Returns a function that decodes a column of the current pair. */
  column(index: number): () => Value;
}

export function isHandleColumn(column: ColumnInfo): boolean {
  return column.pkHandle || column.columnId === extraColumnIds.handle;
}

export function isTableIdColumn({ columnId }: ColumnInfo): boolean {
  return columnId === extraColumnIds.physicalTableId || columnId === extraColumnIds.partitionId;
}

export function isCommitTsColumn({ columnId }: ColumnInfo): boolean {
  return columnId === extraColumnIds.commitTs;
}

/** No pair holds a column with a negative id, so one that the store does not compute would read as NULL. */
export function checkColumnIds(columns: readonly ColumnInfo[], hasCommitTs: boolean): void {
  for (const column of columns) {
    if (column.columnId >= 0n || isHandleColumn(column) || isTableIdColumn(column)) continue;
    if (hasCommitTs && isCommitTsColumn(column)) continue;
    const name = isCommitTsColumn(column) ? " (_tidb_commit_ts) outside a table scan" : "";
    throw invalidRequest(`the store does not implement the column ${column.columnId}${name}`);
  }
}

export function fieldTypeOf(column: ColumnInfo): FieldType {
  checkType(column);
  const { tp, flag, columnLen: flen, decimal, collation: collate, elems } = column;
  return { tp, flag, flen, decimal, collate, charset: "", elems };
}

/** Handles and table ids are stored as signed integers, even for an unsigned column. */
export function intHandleConverterOf(type: FieldType): (stored: Int) => Int {
  if (storedTypeOf(type) !== "int")
    throw undecodable(`a handle, table id or timestamp as MySQL type ${type.tp}`);
  return hasFlag(type, "unsigned") ? asUnsigned : (stored) => stored;
}
