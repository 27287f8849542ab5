// The tables that random queries read: every column type and collation, under every kind of handle
// and partitioning, filled with values at the edges of each type.

import type { Random } from "@sampan/env";
import type { Session } from "../sql.ts";

export const kinds = [
  "int",
  "real",
  "decimal",
  "text",
  "time",
  "duration",
  "json",
  "vector",
] as const;
export type Kind = (typeof kinds)[number];

export interface Column {
  readonly name: string;
  readonly kind: Kind;
  readonly type: string;
  /** SQL literals. */
  readonly values: readonly string[];
}

export function pick<Item>(random: Random, items: readonly Item[]): Item {
  const item = items[random.int(items.length)];
  if (item === undefined) throw new Error("there is nothing to pick from");
  return item;
}

const words = (text: string): string[] => text.trim().split(/\s+/);
const quoted = (...lists: string[]): string[] =>
  lists.flatMap((list) => list.split("|")).map((text) => `'${text.replace(/['\\]/g, "\\$&")}'`);

const small = words("0 1 2 3 7 10 12 31 64 100");
const signed = [...small, ...words("-1 -2 -7 -100")];
const ascii = quoted(
  "| |a|A|a |a\t| a|ab|aB|abc|b|Z|%|_|a%b|a\\b|it's|null|0|1|-1|1.5|-0.5| 12|12abc|1e3|1e400|.5|+7|0x1F",
  "9223372036854775808|18446744073709551616|2024-02-29|2023-02-29|2021-03-14 02:30:00.5|20240229",
  '12:34:56|-838:59:59|1 02:03:04|{"a": 1}|[1, 2]|"x"|true',
);
const chinese = [...ascii, ...quoted("中|中文|啊|é|ü|Ａ")];
const unicode = [...chinese, ...quoted("É|e|ß|ss|ẞ|İ|ı|ǅ|æ|Σς|😀|😁|e\u0301|\u00a0")];
const bytes = [...ascii, ...words("x'00' x'6100' x'ff' x'c328' x'e4b8ad' x'0500000078'")];
const days = quoted(
  "0000-00-00|2020-00-00|2020-05-00|0001-01-01|1000-01-01|1969-12-31|1999-12-31|2000-01-01|2000-02-29",
  "2021-01-03|2023-01-01|2023-01-31|2024-02-29|2024-12-30|9999-12-31",
);
const instants = quoted(
  "0000-00-00 00:00:00|1970-01-02 00:00:01|1999-12-31 23:59:59.999999|2021-03-14 06:59:59.5",
  "2021-03-14 07:00:00|2021-11-07 05:30:00|2021-11-07 06:30:00",
  "2024-02-29 12:00:00.000001|2038-01-18 03:14:07",
);
const datetimes = [...days, ...instants, ...quoted("9999-12-31 23:59:59|2021-03-14 02:30:00")];
const durations = quoted(
  "00:00:00|00:00:01|-00:00:01|00:00:00.5|-00:00:00.000001|12:34:56.789|23:59:59.999999|24:00:00",
  "100:00:00|838:59:59|-838:59:59",
);
const reals = words(
  "0e0 -0e0 1e0 -1e0 0.5e0 -0.5e0 1.5e0 2.5e0 -2.5e0 0.1e0 1e-7 123456.789e0 1e15 3e38",
);
const fractions = [
  ...signed,
  ...words("0.5 -0.5 1.50 2.5 -2.5 0.01 99.99 -0.05 20240229.5 123456.78"),
];
const documents = quoted(
  'null|true|false|0|1|1.0|-1.5|1e20|9223372036854775807|18446744073709551615|""|"a"|"A"|"12"|"é\\n"',
  '"2024-02-29"|[]|{}|[1]|[1, 2, 3]|[1, "a", null]|[[1, 2], [3]]|{"a": 1}|{"a": null}|[{"a": 1}, {"a": 2}]',
  '{"a": {"b": [1, 2]}, "b": "x"}|{"bb": 1, "a": 2.5, "a b": true}',
);
const collations = words("bin general_ci unicode_ci 0900_ai_ci 0900_bin");

const column = (name: string, kind: Kind, type: string, values: readonly string[]): Column => ({
  name,
  kind,
  type,
  values,
});

export const columns: readonly Column[] = [
  column("i8", "int", "tinyint", [...signed, "127", "-128"]),
  column("u16", "int", "smallint unsigned", [...small, "65535"]),
  column("i24", "int", "mediumint", [...signed, ...words("8388607 -8388608 202402 9912 123456")]),
  column("i32", "int", "int", [...signed, ...words("2147483647 -2147483648 20240229 738000")]),
  column("i64", "int", "bigint", [
    ...signed,
    ...words("9223372036854775807 -9223372036854775808 9007199254740993 20240229123456"),
  ]),
  column("u64", "int", "bigint unsigned", [
    ...small,
    ...words("9223372036854775807 9223372036854775808 18446744073709551615"),
  ]),
  column("yr", "int", "year", words("0 1901 1970 2000 2024 2155")),
  column("bit10", "int", "bit(10)", [...small, "1023"]),
  column("bit64", "int", "bit(64)", [...small, "18446744073709551615"]),
  column("f32", "real", "float", reals),
  column("f64", "real", "double", [
    ...reals,
    ...words("1.7e308 -1.7e308 5e-324 9.223372036854775807e18"),
  ]),
  column("f62", "real", "double(12,2)", fractions),
  column("d10", "decimal", "decimal(10,2)", [...fractions, "99999999.99", "-99999999.99"]),
  column("d20", "decimal", "decimal(20,0) unsigned", [...small, "18446744073709551616"]),
  column("d65", "decimal", "decimal(65,30)", [
    ...fractions,
    ...[`${"9".repeat(35)}.${"9".repeat(30)}`, `-0.${"0".repeat(29)}1`, "9223372036854775807.5"],
  ]),
  ...collations.map((name) =>
    column(`s_${name}`, "text", `varchar(40) collate utf8mb4_${name}`, unicode),
  ),
  column("s_char", "text", "char(30) collate utf8_general_ci", chinese),
  column("s_gbk", "text", "varchar(40) collate gbk_chinese_ci", chinese),
  column("s_gbk_bin", "text", "varchar(40) collate gbk_bin", chinese),
  column("s_latin1", "text", "varchar(40) collate latin1_bin", ascii),
  column("s_ascii", "text", "char(30) collate ascii_bin", ascii),
  column("s_text", "text", "text", unicode),
  column("b_fixed", "text", "binary(24)", bytes),
  column("b_var", "text", "varbinary(40)", bytes),
  column("b_blob", "text", "blob", bytes),
  column("en", "text", "enum('b','a','10','')", quoted("b|a|10|")),
  column("st", "text", "set('b','a','10')", quoted("|b|a|b,a|a,10")),
  column("dt", "time", "date", days),
  column("dt0", "time", "datetime", datetimes),
  column("dt6", "time", "datetime(6)", datetimes),
  column("ts0", "time", "timestamp null", instants),
  column("ts3", "time", "timestamp(3) null", instants),
  column("t0", "duration", "time", durations),
  column("t6", "duration", "time(6)", durations),
  column("j1", "json", "json", documents),
  column("j2", "json", "json", documents),
  column("v", "vector", "vector(3)", quoted("[0,0,0]|[1,2,3]|[-1,0.5,0.1]|[1e10,1e-10,3]")),
];

export const indexedColumns = columns.filter(({ type }) => !/^(text|blob|json|vector)/.test(type));

export function columnsIn(sql: string): Column[] {
  const names = new Set(sql.match(/\w+/g));
  return columns.filter(({ name }) => names.has(name));
}

export interface Table {
  readonly name: string;
  /** The type of the column `id`, and its value in row `n`. */
  readonly id: readonly [type: string, value: (n: number) => string];
  readonly key: string;
  readonly partitions?: string;
  readonly rowFormat?: 1;
  /** Columns that are added after the first rows, which then lack them. */
  readonly addedLater?: readonly string[];
}

export const rowCount = 48;
const intId: Table["id"] = ["bigint", (n) => `${(n - 20) * 1_000}`];
const clustered = "primary key (id) clustered";

export const tables: readonly Table[] = [
  { name: "int_handle", id: intId, key: clustered },
  {
    name: "unsigned_handle",
    id: ["bigint unsigned", (n) => `${BigInt(n) << 58n}`],
    key: clustered,
  },
  { name: "hidden_handle", id: intId, key: "unique key (id)", addedLater: ["d10", "ts3", "en"] },
  { name: "old_format", id: intId, key: "primary key (id) nonclustered", rowFormat: 1 },
  {
    name: "text_handle",
    id: ["varchar(20) collate utf8mb4_general_ci", (n) => `'${n % 2 === 0 ? "É" : "k"}${n} '`],
    key: clustered,
  },
  {
    name: "decimal_handle",
    id: ["decimal(12,3)", (n) => `${n - 20}.125`],
    key: clustered,
    rowFormat: 1,
  },
  {
    name: "by_hash",
    id: intId,
    key: clustered,
    partitions: "partition by hash (id div 1000) partitions 3",
  },
  {
    name: "by_range",
    id: ["datetime(3)", (n) => `'${1980 + n}-01-01 00:00:00.5'`],
    key: clustered,
    partitions: `partition by range columns (id)
      (partition p0 values less than ('2000-01-01'), partition p1 values less than (maxvalue))`,
  },
];

/** The column `n` numbers the rows. It has no unique key, so that TiDB keeps a GROUP BY on it. */
export async function createTable(session: Session, table: Table, random: Random): Promise<void> {
  const { name, addedLater = [] } = table;
  const isEarly = (each: Column) => !addedLater.includes(each.name);
  const definitions = [
    `id ${table.id[0]} not null, n int not null`,
    ...columns.filter(isEarly).map((each) => `${each.name} ${each.type}`),
    table.key,
    ...indexedColumns.filter(isEarly).map((each) => `key ${each.name} (${each.name}, n)`),
  ];
  const insert = (first: number, filled: readonly Column[]) => {
    const rows = Array.from({ length: rowCount / 2 }, (_, index) => {
      const values = filled.map((each) =>
        random.int(10) === 0 ? "null" : pick(random, each.values),
      );
      return `(${table.id[1](first + index)}, ${first + index}, ${values.join(", ")})`;
    });
    const names = filled.map((each) => each.name).join(", ");
    return session.rows(`insert into ${name} (id, n, ${names}) values ${rows.join(", ")}`);
  };
  await session.rows("set sql_mode = '', time_zone = '+00:00'");
  await session.rows(`set tidb_row_format_version = ${table.rowFormat ?? 2}`);
  await session.rows(`create table ${name} (${definitions.join(", ")}) ${table.partitions ?? ""}`);
  await insert(0, columns.filter(isEarly));
  for (const added of columns.filter((each) => !isEarly(each))) {
    await session.rows(
      `alter table ${name} add ${added.name} ${added.type} default ${added.values[1]}`,
    );
  }
  await insert(rowCount / 2, columns);
}
