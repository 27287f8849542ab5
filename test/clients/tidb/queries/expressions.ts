// Random expressions over the functions that TiDB pushes down to its store.

import type { Random } from "@sampan/env";
import { columns, type Kind, kinds, pick } from "./tables.ts";

export interface Expression {
  readonly sql: string;
  /** The template that made it. Empty for a column or a literal. */
  readonly template: string;
  readonly operands: readonly Expression[];
}

/** Templates are separated by semicolons. */
const list = (...lines: string[]): string[] => lines.flatMap((line) => line.split("; "));
const each = (names: string, template: (name: string) => string): string[] =>
  names.split(" ").map(template);
const calls = (names: string, operands: string) => each(names, (name) => `${name}(${operands})`);

/** Placeholders that stand for one of a few literals. */
const choices: Readonly<Record<string, readonly string[]>> = {
  count: list("0; 1; 2; 3; -1; -3; 40; null; i8"),
  base: list("2; 10; 16; 36; -10; -16; 1; i8"),
  mode: list("0; 1; 2; 3; 4; 5; 6; 7; i8"),
  like: list("'a%'; '%b'; '_'; '%'; ''; 'A_'; '%\\\\%%'; '%é%'; '__'; 'ss'; '1%'; 'a '; '中_'"),
  regexp: list(
    "'a'; '^a.*$'; '[0-9]+'; '(a)(b)?'; '\\\\d{2}'; 'É|中'; '.'; 'b*'; '[[:alpha:]]'; '\\\\s$'",
  ),
  flags: list("'i'; 'c'; 'm'; 's'; ''"),
  path: list(
    "'$'; '$.a'; '$.b'; '$[0]'; '$[1]'; '$[5]'; '$.a.b'; '$.a.b[1]'; '$[last]'; '$.\"a b\"'",
  ),
  paths: list("'$.*'; '$[*]'; '$**.a'; '$[*].a'; '$[0 to 1]'; '$.a'; '$[0]'"),
  format: list(
    "'%Y-%m-%d %H:%i:%s.%f'; '%a %b %c %D %e'; '%h %I %k %l %p %r %T'; '%j %U %u'; '%V %v %X %x'",
    "'%M %y'; '%W %w'; '%% %q'; ''",
  ),
  unit: list(
    "microsecond; second; minute; hour; day; week; month; quarter; year; second_microsecond",
    "minute_microsecond; minute_second; hour_microsecond; hour_second; hour_minute; day_microsecond",
    "day_second; day_minute; day_hour; year_month",
  ),
  span: list("1; -1; 13; 1.5; -0.5e0; '1:2'; '1 2:3:4.5'; '-1-2'; i8; i32; d10; f32; s_bin"),
  compare: list("=; <>; <; <=; >; >=; <=>"),
};

const control = (kind: Kind): string[] =>
  list(
    "if({int}, #, #); ifnull(#, #); coalesce(#, #, #); case when {int} then # when {any} then # end",
    "case {int} when {int} then # else # end",
  ).map((template) => template.replaceAll("#", `{${kind}}`));

const arithmetic = (kind: Kind): string[] => [
  ...each("+ - * %", (operator) => `{${kind}} ${operator} {${kind}}`),
  ...calls("- abs ceil ceiling floor round", `{${kind}}`),
];

const templates: Readonly<Record<Kind, readonly string[]>> = {
  int: [
    ...arithmetic("int"),
    ...kinds.flatMap((kind) =>
      list("# {compare} #; # {compare} #; # in (#, #, #); # is null").map((template) =>
        template.replaceAll("#", `{${kind}}`),
      ),
    ),
    ...each("and or xor", (operator) => `{any} ${operator} {any}`),
    ...each("& | ^ << >> div", (operator) => `{int} ${operator} {int}`),
    ...list(
      "{any} {compare} {any}; not {any}; ~ {int}; {any} is true; {any} is false; {any} is not true",
      "{decimal} div {decimal}; sign({real}); cast({any} as signed); cast({any} as unsigned)",
      "{text} like {like}; {text} like {text}; {text} like {like} escape 'a'; strcmp({text}, {text})",
      "field({text}, {text}, {text}); field({int}, {int}, {int}); field({real}, {real}, {real})",
      "{text} regexp {regexp}; regexp_like({text}, {regexp}, {flags}); regexp_instr({text}, {regexp})",
      "regexp_instr({text}, {regexp}, 1, {count}, 1, {flags}); json_length({json}, {path})",
      "json_length({json}); json_contains({json}, {json}); json_contains({json}, {json}, {path})",
      "json_valid({any}); {any} member of ({json}); vec_dims({vector}); week({time}, {mode})",
      "datediff({time}, {time}); period_add({int}, {int}); period_diff({int}, {int})",
      "length(concat(uuid(), {text})); sysdate() > {time} + interval 100 year; cast({any} as year)",
      "sysdate(3) > {time} + interval 100 year",
    ),
    ...calls("length bit_length char_length ascii crc32 uncompressed_length", "{text}"),
    ...calls("week month year dayofmonth dayofweek dayofyear weekofyear", "{time}"),
    ...calls("hour minute second microsecond time_to_sec", "{duration}"),
  ],
  real: [
    ...arithmetic("real"),
    ...calls("sqrt ln log log2 log10 exp sin asin cos acos atan cot radians degrees", "{real}"),
    ...calls("log pow power atan atan2", "{real}, {real}"),
    ...each(
      "l1_distance l2_distance negative_inner_product cosine_distance",
      (name) => `vec_${name}({vector}, {vector})`,
    ),
    ...list(
      "{real} / {real}; pi() * {real}; rand(i32); vec_l2_norm({vector})",
      "cast({any} as double); cast({any} as double); cast({any} as float)",
    ),
  ],
  decimal: [
    ...arithmetic("decimal"),
    ...list("{decimal} / {decimal}; {int} / {int}"),
    ...each("10,2 65,30 5,0 20,6", (size) => `cast({any} as decimal(${size}))`),
  ],
  text: [
    ...calls("upper lower hex reverse ltrim rtrim md5 sha1", "{text}"),
    ...list(
      "concat({text}, {any}); concat_ws({text}, {text}, {any}); replace({text}, {text}, {text})",
      "hex({int}); space({count}); elt({count}, {text}, {text}); substring({text}, {count})",
      "substring({text}, {count}, {count}); mid({text}, {int}, {int}); right({text}, {count})",
      "conv({text}, {base}, {base}); regexp_substr({text}, {regexp}); json_type({json})",
      "regexp_substr({text}, {regexp}, 1, {count}, {flags}); regexp_replace({text}, {regexp}, 'x')",
      "regexp_replace({text}, {regexp}, '<\\\\0>', 1, {count}, {flags}); json_unquote({json})",
      "json_unquote({text}); vec_as_text({vector}); monthname({time}); date_format({time}, {format})",
      "cast({any} as char); cast({any} as char); cast({any} as char(3)); cast({any} as binary)",
      "cast({any} as binary(5)); date_add({text}, interval {span} {unit})",
      "date_sub({any}, interval {span} {unit}); adddate({any}, interval {span} {unit})",
      "subdate({text}, {int}); substr({text}, {int})",
    ),
  ],
  time: list(
    "date({time}); makedate({int}, {int}); from_days({int}); cast({any} as date)",
    "cast({any} as datetime); cast({any} as datetime(4)); date_add({time}, interval {span} {unit})",
    "date_sub({time}, interval {span} {unit})",
  ),
  duration: list(
    "maketime({int}, {int}, {real}); maketime({count}, {count}, {decimal}); cast({any} as time)",
    "cast({any} as time(3)); date_add({duration}, interval {span} hour)",
    "date_sub({duration}, interval {span} second_microsecond)",
  ),
  json: [
    ...calls("json_set json_insert json_replace json_array_append", "{json}, {path}, {any}"),
    ...calls("json_merge json_merge_patch", "{json}, {json}"),
    ...list(
      "json_extract({json}, {path}); json_extract({json}, {paths}, {path}); json_remove({json}, {path})",
      "json_object('k', {any}, {text}, {any}); json_array({any}, {any}); cast({any} as json)",
    ),
  ],
  vector: list("{vector} + {vector}; {vector} - {vector}; {vector} * {vector}"),
};

/** Few functions take a vector, so it is never an operand of the wrong kind. */
const scalarKinds = kinds.filter((kind) => kind !== "vector");
const allTemplates = kinds.flatMap((kind) => [...templates[kind], ...control(kind)]);

/** A call of any function, each with the same probability. */
export function randomCall(random: Random, depth: number): Expression {
  return fill(random, pick(random, allTemplates), depth);
}

export function randomExpression(random: Random, kind: Kind, depth: number): Expression {
  if (depth > 0 && random.int(3) > 0) {
    return fill(random, pick(random, random.int(8) === 0 ? control(kind) : templates[kind]), depth);
  }
  const column = pick(
    random,
    columns.filter((each) => each.kind === kind),
  );
  return {
    sql: random.int(5) > 0 ? column.name : literal(random, column),
    template: "",
    operands: [],
  };
}

function literal(random: Random, { kind, values }: (typeof columns)[number]): string {
  if (random.int(12) === 0) return "null";
  const value = pick(random, values);
  if (kind === "json" || kind === "vector") return `cast(${value} as ${kind})`;
  return kind === "duration" ? `cast(${value} as time(6))` : value;
}

/** One operand in eight has another kind than the function expects, which makes TiDB add a cast. */
function fill(random: Random, template: string, depth: number): Expression {
  const operands: Expression[] = [];
  const sql = template.replace(/\{(\w+)\}/g, (_, name: string) => {
    const options = choices[name];
    if (options !== undefined) return pick(random, options);
    const wanted = kinds.find((kind) => kind === name);
    const isAny = wanted === undefined || (wanted !== "vector" && random.int(8) === 0);
    const operand = randomExpression(random, isAny ? pick(random, scalarKinds) : wanted, depth - 1);
    operands.push(operand);
    return operand.sql;
  });
  return { sql: `(${sql})`, template, operands };
}
