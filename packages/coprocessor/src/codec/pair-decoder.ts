// The interface of the decoders of table rows and of index entries.

import { storedTypeOf } from "../expressions/typed.ts";
import type { ColumnInfo } from "../request.ts";
import { type FieldType, hasFlag } from "../types/field-type.ts";
import type { Int, Value } from "../types/value.ts";
import { undecodable } from "./datum.ts";
import type { Pairs, PairView } from "./pairs.ts";
import type { CellRows } from "./row.ts";
import { asUnsigned } from "./values.ts";

/** The ids of the columns that TiDB adds to those of a table. Only older versions send -2. */
export const extraColumnIds = { handle: -1n, partitionId: -2n, physicalTableId: -3n } as const;

export interface PairDecoder {
  readonly types: readonly FieldType[];
  /** Moves to a pair, which must not change while its columns are read. It decodes no column yet. */
  load(pair: PairView): void;
  /** Forgets the buffers of the pairs. */
  unload(): void;
  /** Returns the pairs' cells, or null for an index. `load` accepts each row that the result has. */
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
