// Rows and index entries as TiDB 8.4 stored them, with the scans that read them.

import type { Executor } from "../request.ts";
import { type FieldType, fieldFlags, mysqlTypes } from "../types/field-type.ts";
import { parseJson } from "../types/json-text.ts";
import { makeTime } from "../types/time.ts";
import type { Row, Value } from "../types/value.ts";
import { fieldType, types } from "./expressions.ts";
import { columnInfo, hex, indexScan, type Pair, tableScan } from "./requests.ts";

export interface StoredPair {
  readonly name: string;
  readonly scan: Executor;
  readonly pair: Pair;
  readonly row: Row;
}

const { datetime, timestamp, date } = mysqlTypes;

/** A column of every type, and the value that was inserted. The first is the handle. */
export const everyColumn: readonly (readonly [FieldType, Value])[] = [
  [types.unsigned, 18446744073709551614n],
  [fieldType("tiny"), -3],
  [types.int, -9007199254740993n],
  [types.unsigned, 18446744073709551615n],
  [fieldType("float"), Math.fround(1.1)],
  [types.real, -2.5],
  [
    fieldType("decimal", { flen: 20, decimal: 3 }),
    { units: -12345678901234567891n, scale: 3, countedDigits: 17 },
  ],
  [fieldType("varchar"), "h\xc3\xa9llo "],
  [fieldType("datetime", { decimal: 3 }), makeTime(2024, 2, 29, 13, 14, 15, 678_000, datetime, 3)],
  [fieldType("timestamp"), makeTime(2024, 7, 1, 12, 0, 0, 0, timestamp, 0)],
  [fieldType("date"), makeTime(1999, 12, 31, 0, 0, 0, 0, date, 0)],
  [fieldType("duration", { decimal: 2 }), { microseconds: -3_020_398_120_000, fsp: 2 }],
  [fieldType("year", { flag: fieldFlags.unsigned }), 2024],
  [fieldType("enum", { elems: ["x", "y"] }), 2],
  [fieldType("set", { elems: ["p", "q", "r"] }), 5],
  [fieldType("bit", { flen: 10 }), 513],
  [types.json, parseJson('{"a":[1,"b"]}')],
  [types.vector, Float32Array.of(1, 2.5)],
  [fieldType("long"), null],
];

export const everyType: StoredPair = {
  name: "a row with every type",
  scan: tableScan(
    everyColumn.map(([type], index) =>
      columnInfo(index + 1, type, {
        pkHandle: index === 0,
        defaultVal: hex(index === 18 ? "080a" : ""),
      }),
    ),
  ),
  pair: [
    hex("7480000000000000b35f727ffffffffffffffe"),
    hex(
      "80001100010002030405060708090a0b0c0d0e0f10111213010009001100190021002d0034003c0044004c0054005600" +
        "570058005a008b009700fdffffffffffffdfffffffffffffffffffbff19999a00000003ffbffffffffffff14037f439e" +
        "b1ca484078fc8468c3a96c6c6f2070580a8fd3bab21900000000c0c2b3190000000000fe63190026fac2f644f5ffe807" +
        "02050102010100000030000000130000000100031400000061020000001c00000009120000000c1a0000000100000000" +
        "0000000162020000000000803f00002040",
    ),
  ],
  row: everyColumn.map(([, value]) => value),
};

const caseless = fieldType("varchar", { collate: -45 });
const padded = fieldType("varchar");

// create table c (k varchar(10) collate utf8mb4_general_ci, i int, b varchar(10), x int,
//   primary key (k, i) clustered, key (b), unique key (b, x))
const c = {
  k: columnInfo(1, caseless),
  i: columnInfo(2, types.int),
  b: columnInfo(3, padded),
  x: columnInfo(4, types.int),
};

// create table n (id int primary key, s varchar(10) collate utf8mb4_general_ci, b varchar(10), x int,
//   key (x), unique key (x), key (s, b), unique key (s(2)))
const n = {
  id: columnInfo(1, types.int, { pkHandle: true }),
  s: columnInfo(2, caseless),
  b: columnInfo(3, padded),
  x: columnInfo(4, types.int),
};

const tableId = columnInfo(-3, types.int);

function stored(
  name: string,
  scan: Executor,
  [key, value]: [string, string],
  row: Row,
): StoredPair {
  return { name, scan, pair: [hex(`7480000000000000 ${key}`), hex(value)], row };
}

export const storedPairs: readonly StoredPair[] = [
  everyType,
  stored(
    "a row with a common handle",
    tableScan([c.x, c.i, c.k, c.b, tableId], [1n, 2n]),
    [
      "b5 5f72 010041004200000000fb 038000000000000007",
      "800003000000 010304 030008000900 416220 7061642020 09",
    ],
    [9, 7, "Ab ", "pad  ", 0xb5],
  ),
  stored(
    "an index entry with a common handle",
    indexScan([c.b, c.k, c.i, tableId], [1n, 2n]),
    [
      "b5 5f69 8000000000000002 017061640000000000fa 010041004200000000fb 038000000000000007",
      "00 7d01 80000200000001030300040041622002",
    ],
    ["pad  ", "Ab ", 7, 0xb5],
  ),
  stored(
    "a unique index entry with a common handle",
    indexScan([c.b, c.x, c.k, c.i], [1n, 2n]),
    [
      "b5 5f69 8000000000000003 017061640000000000fa 038000000000000009",
      "00 7d01 7f0013010041004200000000fb038000000000000007 80000200000001030300040041622002",
    ],
    ["pad  ", 9, "Ab ", 7],
  ),
  stored(
    "an index entry with an integer handle",
    indexScan([n.x, n.id]),
    ["b7 5f69 8000000000000001 038000000000000009 037ffffffffffffffb", "30"],
    [9, -5],
  ),
  stored(
    "a unique index entry with an integer handle",
    indexScan([n.x, columnInfo(-1, types.int)]),
    ["b7 5f69 8000000000000002 038000000000000009", "fffffffffffffffb"],
    [9, -5],
  ),
  stored(
    "an index entry with restored strings",
    indexScan([n.s, n.b, n.id]),
    [
      "b7 5f69 8000000000000003 010041004200430000fd 017061640000000000fa 037ffffffffffffffb",
      "00 8000020000000203030008004162437061642020",
    ],
    ["AbC", "pad  ", -5],
  ),
  stored(
    "a unique prefix index entry",
    indexScan([n.s, n.id]),
    ["b7 5f69 8000000000000004 010041004200000000fb", "08 8000010000000202004162 fffffffffffffffb"],
    ["Ab", -5],
  ),
  stored(
    "a global index entry",
    indexScan([n.x, n.id, tableId]),
    ["b9 5f69 8000000000000001 038000000000000009", "08 7e80000000000000bb 0000000000000003"],
    [9, 3, 0xbb],
  ),
  stored(
    "a global index entry of format V1",
    indexScan([n.x, n.id, tableId]),
    [
      "b9 5f69 8000000000000001 038000000000000009 7e80000000000000bb 038000000000000003",
      "00 7e80000000000000bb",
    ],
    [9, 3, 0xbb],
  ),
  stored(
    "a global index entry of format V2",
    indexScan([n.x, n.id, tableId]),
    ["b9 5f69 8000000000000001 038000000000000009 7e80000000000000bb 038000000000000003", "30"],
    [9, 3, 0xbb],
  ),
  stored(
    "a global index entry of format V2 with a restored string",
    indexScan([n.s, n.id, tableId]),
    [
      "b9 5f69 8000000000000003 010041004200430000fd 7e80000000000000bb 038000000000000003",
      "00 800001000000 02 0300 416243",
    ],
    ["AbC", 3, 0xbb],
  ),
  stored(
    "a local index entry whose string ends like the partition id of a global one",
    indexScan([n.s, n.id, tableId]),
    ["b9 5f69 8000000000000003 01 7e61000000000000f9 038000000000000003", "30"],
    ["~a", 3, 0xb9],
  ),
];
