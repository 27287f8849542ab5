// Runs one of TiDB's SQL test files as PingCAP's mysql-tester does, which recorded their results.
// The files use a subset of the language of MySQL's mysqltest.

import {
  connect,
  errorText,
  isError,
  type Login,
  type Reply,
  type Row,
  type Session,
} from "../sql.ts";

/** A statement or a comment, and what it adds to the result file. */
export interface Step {
  /** The statement or the comment, with which the step starts in the result file. */
  readonly echo: string;
  /** The lines after the echo, or null if the statement was not sent. */
  readonly output: string | null;
}

/** The session settings under which TiDB's results were recorded. */
const settings = `set time_zone = 'Asia/Shanghai', tidb_init_chunk_size = 1, tidb_max_chunk_size = 32,
  tidb_multi_statement_mode = 1, tidb_hash_join_concurrency = 1, tidb_enable_analyze_snapshot = 1,
  tidb_enable_pseudo_for_outdated_stats = off, tidb_enable_clustered_index = 'int_only'`;

/** Statements that name another host, or a file to write. Two of the files expect TiDB to refuse one. */
const reachesOut = /cloud_storage_uri\s*=\s*'\w+:\/\/|\binto\s+outfile\b/i;

/** EXPLAIN ANALYZE prints these times only if they reach 1 ms. No recorded result has them. */
const slowOperatorTimes = /, (open|close):[\d.]+m?s/g;

/** Directives that apply to the next statement only. */
interface Next {
  /** The numbers or names of the errors that are expected. "0" stands for success. */
  errors?: readonly string[];
  isSorted?: boolean;
  /** Pairs of a column's number and the text that replaces its values. */
  columns?: readonly string[];
  patterns?: readonly (readonly [RegExp, string])[];
}

interface State {
  readonly sessions: Map<string, Session>;
  current: string;
  next: Next;
  /** What `--enable_…` has turned on. */
  readonly enabled: Set<string>;
  readonly steps: Step[];
}

/** Continues after an error that the file does not expect. Throws if a connection fails. */
export async function runScript(text: string, port: number, first: Login): Promise<Step[]> {
  const enabled = new Set(["result_log"]);
  const state: State = { sessions: new Map(), current: "default", next: {}, enabled, steps: [] };
  const opened: Session[] = [];
  const open = async (name: string, login: Login) => {
    const session = await connect(port, { ...first, ...login });
    opened.push(session);
    state.sessions.set(name, session);
    state.current = name;
    await session.attempt(settings);
  };
  try {
    await open("default", {});
    for (const command of commandsOf(text)) {
      const [, word = "", rest = ""] = /^(?:--\s*)?(\w*)\s*(.*)$/s.exec(command) ?? [];
      const argument = rest.replace(/;$/, "").trim();
      if (word === "connect") {
        const parts = argument.slice(1, -1).split(",");
        const [name = "", , user = "", password = "", database = ""] = parts.map((p) => p.trim());
        await open(name, { user, password, database }).catch((error: unknown) => {
          if (state.next.errors === undefined) throw error;
          state.next = {};
        });
      } else if (word === "connection") state.current = argument;
      else if (word === "disconnect") {
        await state.sessions.get(argument)?.close();
        state.sessions.delete(argument);
        state.current = "default";
      } else if (command.startsWith("--")) direct(word.toLowerCase(), rest, state);
      else {
        const output = reachesOut.test(command) ? null : await execute(command, state);
        state.steps.push({ echo: `${command}\n`, output: output?.join("") ?? null });
        state.next = {};
      }
    }
  } finally {
    for (const session of opened) await session.close();
  }
  return state.steps;
}

/** A directive is one line. A statement ends with the line that ends in a semicolon. */
function commandsOf(text: string): string[] {
  const commands: string[] = [];
  let isOpen = false;
  for (const line of text.split("\n").map((each) => each.trim())) {
    if (line.startsWith("#")) isOpen = false;
    if (line === "" || line.startsWith("#")) continue;
    const isDirective = line.startsWith("--");
    commands.push(isOpen && !isDirective ? `${commands.pop()}\n${line}` : line);
    isOpen = !isDirective && !line.endsWith(";");
  }
  return commands.filter((command) => command.length >= 3);
}

function direct(word: string, rest: string, { next, enabled, steps }: State): void {
  if (word === "error") next.errors = rest.split(/\s*,\s*/);
  else if (word === "sorted_result") next.isSorted = true;
  else if (word === "echo") steps.push({ echo: `${rest}\n`, output: "" });
  else if (word === "replace_column") next.columns = rest.split(/\s+/);
  else if (word.startsWith("enable_")) enabled.add(word.slice("enable_".length));
  else if (word.startsWith("disable_")) enabled.delete(word.slice("disable_".length));
  else if (word === "replace_regex") next.patterns = patternsOf(rest);
  else throw new Error(`the directive --${word} is unknown`);
}

/** Reads a list of `/pattern/replacement/`, in Go's syntax. */
function patternsOf(text: string): [RegExp, string][] {
  const pairs = [...text.matchAll(/\/((?:\\.|[^/\\])+)\/((?:\\.|[^/\\])*)\//g)];
  return pairs.map(([, pattern = "", by = ""]) => [
    new RegExp(pattern.replaceAll("(?P<", "(?<"), "g"),
    by.replaceAll("\\/", "/").replace(/\$([a-z]\w*)/g, "$$<$1>"),
  ]);
}

/** Returns lines, each with its line feed. */
async function execute(sql: string, state: State): Promise<string[]> {
  const { next, enabled } = state;
  const { errors = ["0"] } = next;
  const session = state.sessions.get(state.current);
  if (session === undefined) throw new Error(`there is no connection ${state.current}`);
  const replies = await session.attempt(keepingUtf8(sql));
  if (isError(replies)) {
    const isListed = errors.some((each) => each === `${replies.code}` || /^\D/.test(each));
    if (errors.length === 1 || !isListed) {
      return [`${replace(errorText(replies), next).replaceAll("\r", "")}\n`];
    }
    return errors[0] === "0" ? [] : ["Got one of the listed errors\n"];
  }
  const lines: string[] = [];
  const columns = replies.find((reply) => reply.columns.length > 0)?.columns;
  if (enabled.has("result_log") && columns !== undefined) {
    lines.push(...linesOf({ columns, rows: replies.flatMap(({ rows }) => rows) }, next));
  }
  const last = replies.at(-1);
  if (enabled.has("info") && last !== undefined) {
    lines.push(`affected rows: ${last.affectedRows}\n`, `info: ${last.info}\n`);
  }
  if (enabled.has("warnings")) {
    const warnings = {
      columns: ["Level", "Code", "Message"],
      rows: await session.rows("show warnings;"),
    };
    if (warnings.rows.length > 0) lines.push(...linesOf(warnings, { ...next, isSorted: true }));
  }
  return lines;
}

/**
 * The files send UTF-8 whatever character set they declare. mysql2 would transcode after SET NAMES,
 * but it does not recognise such a statement with five comments in it.
 */
function keepingUtf8(sql: string): string {
  const change = /^set(?=\s+(names|charset|character\s+set)\b)|\bcharacter_set_client(?=\s*:?=)/gi;
  return /^set\b/i.test(sql) ? sql.replace(change, `$&${" /**/".repeat(5)}`) : sql;
}

function linesOf({ columns, rows }: Pick<Reply, "columns" | "rows">, next: Next): string[] {
  const replaced = next.columns ?? [];
  const cellOf = (value: string | null, index: number) => {
    const at = replaced.findIndex((word, place) => place % 2 === 0 && word === `${index + 1}`);
    const given = value === null ? null : Buffer.from(value, "latin1").toString();
    const text = at < 0 ? given : (replaced[at + 1] ?? given);
    if (next.patterns === undefined) return text ?? "NULL";
    // After a replacement, mysql-tester cannot tell an empty value from NULL.
    return replace(text?.replace(slowOperatorTimes, "") ?? "", next) || "NULL";
  };
  const cells = (next.isSorted ? rows.toSorted(compareRows) : rows).map((row) => row.map(cellOf));
  return [columns, ...cells].map((row) => `${row.join("\t")}\n`);
}

/** Compares the bytes of each column in turn. NULL comes first. */
function compareRows(a: Row, b: Row): number {
  const at = a.findIndex((value, index) => value !== b[index]);
  if (at < 0) return 0;
  const [left = null, right = null] = [a[at], b[at]];
  return left === null || (right !== null && left < right) ? -1 : 1;
}

function replace(text: string, { patterns = [] }: Next): string {
  return patterns.reduce((result, [pattern, by]) => result.replace(pattern, by), text);
}
