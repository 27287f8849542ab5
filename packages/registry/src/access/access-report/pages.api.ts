// Splits the report into pages. It walks the projects, then the users, then the robots. A cursor names
// a record's key, so adding or deleting an account between two pages hides no other account.

import type { Range } from "@sampan/kv/txn";
import { type ApiAccessRow, projectRecords, readable, type Table } from "../../base/index.ts";
import { robotRecords } from "../robots/tables.store.ts";
import { userRecords } from "../users/tables.store.ts";
import {
  projectRows,
  type Rows,
  robotRows,
  type Source,
  systemRows,
  userRows,
} from "./rows.api.ts";

/** A page ends after this many records, however few rows they have. */
export const recordsPerPage = 100;

interface Section {
  readonly range: Range;
  rows(source: Source, value: Uint8Array): Rows | [];
}

/** An unreadable project or account has no rows, because requests that need it fail. */
function sectionOf<Id, Item>(
  records: Table<Id, Item>,
  rowsOf: (source: Source, item: Item) => Rows,
): Section {
  return {
    range: records.range(),
    rows(source, value) {
      const item = readable(value, records.decode);
      return item === null ? [] : rowsOf(source, item);
    },
  };
}

const sections = [
  sectionOf(projectRecords, projectRows),
  sectionOf(userRecords, userRows),
  sectionOf(robotRecords, robotRows),
];

export interface Cursor {
  /** 0 for the rows of the system, and from 1 the entries of `sections`. */
  readonly section: number;
  /** The record's key without the section's prefix, in base64url. */
  readonly key: string;
  /** How many rows of that record were on earlier pages. */
  readonly skip: number;
}

export function parseCursor(text = "0..0"): Cursor | null {
  const [, section, key, skip] = /^(\d)\.([\w-]*)\.(\d{1,9})$/.exec(text) ?? [];
  if (key === undefined || Number(section) > sections.length) return null;
  return { section: Number(section), key, skip: Number(skip) };
}

async function* recordsFrom(source: Source, cursor: Cursor) {
  if (cursor.section === 0) yield { section: 0, key: "", rows: systemRows(source) };
  for (const [index, { range, rows }] of sections.entries()) {
    const section = index + 1;
    if (section < cursor.section) continue;
    const from = Buffer.from(section === cursor.section ? cursor.key : "", "base64url");
    const rest = { ...range, start: Buffer.concat([range.start, from]) };
    for (const entry of await source.reader.scan(rest, { limit: recordsPerPage + 1 })) {
      const key = Buffer.from(entry.key).toString("base64url", range.start.length);
      yield { section, key, rows: rows(source, entry.value) };
    }
  }
}

interface PageRequest {
  readonly cursor: Cursor;
  readonly limit: number;
  readonly project: string | undefined;
}

export async function readPage(
  source: Source,
  { cursor, limit, project }: PageRequest,
): Promise<{ readonly rows: ApiAccessRow[]; readonly next: string | null }> {
  const rows: ApiAccessRow[] = [];
  let records = 0;
  for await (const { section, key, ...record } of recordsFrom(source, cursor)) {
    if (records === recordsPerPage) return { rows, next: `${section}.${key}.0` };
    records += 1;
    const skip = section === cursor.section && key === cursor.key ? cursor.skip : 0;
    let position = 0;
    for await (const row of record.rows) {
      if (project !== undefined && !concerns(row, project)) continue;
      if (rows.length === limit) return { rows, next: `${section}.${key}.${position}` };
      if (position >= skip) rows.push(row);
      position += 1;
    }
  }
  return { rows, next: null };
}

function concerns(row: ApiAccessRow, project: string): boolean {
  return row.project === project || row.project === "*" || row.state === "damaged";
}
