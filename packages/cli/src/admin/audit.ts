// `sampan audit`: lists, follows, exports, verifies and purges the audit log.

import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage } from "@sampan/env";
import {
  type ApiEvent,
  auditOperations,
  auditResourceTypes,
  changeText,
} from "@sampan/registry/schema";
import { InvalidArgumentError } from "commander";
import { CommandFailure } from "../failure.ts";
import { rejectUnused } from "../input.ts";
import { jsonText, openTable, printJson } from "../output.ts";
import { timeOption } from "../time-input.ts";
import { printList, textOf } from "./client/lists.ts";
import { conditions } from "./client/paths.ts";
import { recurringVerbs } from "./client/recurring.ts";
import { printDone } from "./client/results.ts";
import { eventsOf } from "./client/server-events.ts";
import { parseWholeUnits, wholeSeconds } from "./client/times.ts";
import { type Call, type Noun, type VerbOption, verb } from "./client/verb.ts";

interface Filters {
  readonly project?: string;
  readonly by?: string;
  readonly operation?: string;
  readonly kind?: string;
  readonly since?: Date;
  readonly until?: Date;
}

interface ListOptions extends Filters {
  readonly follow?: boolean;
  readonly details?: boolean;
  readonly limit?: number;
}

const limitDefault = 100;

const filterOptions: readonly VerbOption[] = [
  { flags: "--project <NAME>", means: "filter by project" },
  { flags: "--by <USER>", means: "filter by user or robot account" },
  { flags: "--operation <NAME>", means: `filter by operation: ${auditOperations.join(", ")}` },
  { flags: "--kind <NAME>", means: `filter by resource type: ${auditResourceTypes.join(", ")}` },
  {
    flags: "--since <TIME>",
    means: "start of the range: an age (2h, 7d) or a date (2026-01-31)",
    parse: timeOption,
  },
  { flags: "--until <TIME>", means: "end of the range, in the same format", parse: timeOption },
];

const list = verb<ListOptions>({
  name: "list",
  description: "List audit log entries. The newest come first.",
  options: [
    ...filterOptions,
    {
      flags: "--limit <N>",
      means: `maximum number of entries, or all; default: ${limitDefault}`,
      parse: parseCount,
    },
    {
      flags: "--details",
      means: "also show the client's address, the credential and the changed values",
    },
    { flags: "--follow", means: "print new entries as they are logged" },
  ],
  quiet: "the IDs",
  notes: `Dates and times are UTC unless they have a zone, as in 2026-01-31T09:00+01:00.
Repeated pulls of an image by one account are logged once per interval.
For pull counts, see sampan repository show.`,
  examples: [
    "sampan audit list --project team-a --since 2d --details",
    "sampan audit list --by alice --operation delete --limit all",
    "sampan audit list --follow --json | jq .resource",
  ],
  run: (call) => (call.options.follow === true ? follow(call) : past(call)),
});

const columns: Readonly<Record<string, (event: Partial<ApiEvent>) => unknown>> = {
  TIME: ({ op_time }) => wholeSeconds(op_time),
  USER: ({ username }) => username || "anonymous",
  OPERATION: ({ operation }) => operation,
  KIND: ({ resource_type }) => resource_type,
  RESULT: ({ operation_result }) => (operation_result === false ? "failed" : "done"),
  RESOURCE: ({ resource, details }) => (details ? `${resource} (${details})` : resource),
};

const detailedColumns: typeof columns = {
  ...columns,
  ADDRESS: ({ client_address }) => client_address,
  CREDENTIAL: ({ credential }) => credential,
  CHANGES: ({ changes }) => changes?.map(changeText).join(", "),
};

const columnsFor = ({ details }: ListOptions) => (details === true ? detailedColumns : columns);

function logOf(project: string | undefined) {
  const log = project === undefined ? "/auditlog-exts" : "/projects/:project/auditlog-exts";
  return { log, params: { project: project ?? "" } } as const;
}

/** Returns the route of the log and Harbor's `q` parameter. */
function searchOf(call: Call<Filters>) {
  const { project, by, operation, kind, since, until } = call.options;
  if (since !== undefined && until !== undefined && since > until) {
    throw new CommandFailure("--since is later than --until, so no entry can match", 2);
  }
  const q = conditions({
    username: by,
    operation,
    resource_type: kind,
    op_time: rangeOf(since, until),
  });
  return { ...logOf(project), q };
}

function past(call: Call<ListOptions>): Promise<void> {
  const { log, params, q } = searchOf(call);
  return printList(call, `GET ${log}`, {
    params,
    query: { q, sort: "-op_time" },
    limit: call.options.limit ?? limitDefault,
    plural: "events",
    name: ({ id }) => id,
    columns: columnsFor(call.options),
  });
}

const exportLog = verb<Filters & { readonly format?: "csv" | "jsonl"; readonly after?: number }>({
  name: "export",
  description: "Export audit log entries as CSV or JSON lines. The oldest come first.",
  options: [
    {
      flags: "--format <NAME>",
      means: "csv or jsonl; default: csv, or jsonl with --json",
      parse: parseFormat,
    },
    ...filterOptions,
    {
      flags: "--after <ID>",
      means: "only the entries after this one, to continue an export",
      parse: parseId,
    },
  ],
  examples: [
    "sampan audit export --since 90d > audit.csv",
    "sampan audit export --format jsonl --after 81250 >> audit.jsonl",
  ],
  async run(call) {
    const { server, terminal, options } = call;
    const { json, after, format = json === true ? "jsonl" : "csv" } = options;
    if (json === true && format === "csv")
      throw new CommandFailure("--json conflicts with --format csv");
    const { log, params, q } = searchOf(call);
    const signal = terminal.stopSignal(null);
    const chunks = await server.stream(`GET ${log}/export`, {
      params,
      query: { format, q, after },
      signal,
    });
    const output = terminal.outputIsTerminal === true ? terminal : (terminal.unescaped ?? terminal);
    // Only whole lines are written, so that --after can continue an interrupted export.
    let rest = "";
    try {
      for await (const chunk of chunks) {
        const text = rest + chunk;
        const end = text.lastIndexOf("\n") + 1;
        output.out(text.slice(0, end));
        rest = text.slice(end);
      }
    } catch (error) {
      throw new CommandFailure(
        `the export is incomplete: ${errorMessage(error)}; continue with --after and the last ID`,
      );
    }
  },
});

function parseFormat(text: string): string {
  if (/^(?:csv|jsonl)$/i.test(text)) return text.toLowerCase();
  throw new InvalidArgumentError("expected csv or jsonl");
}

function parseId(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("expected the ID of an entry");
}

/** Formats a time range for Harbor's `q` parameter. */
function rangeOf(since: Date | undefined, until: Date | undefined): string | undefined {
  if (since === undefined && until === undefined) return undefined;
  const text = (time: Date | undefined) =>
    time
      ?.toISOString()
      .replace(/(?:\.000)?Z$/, "")
      .replace("T", " ") ?? "";
  return `[${text(since)}~${text(until)}]`;
}

function parseCount(text: string): number {
  if (text === "all") return Number.POSITIVE_INFINITY;
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("expected a positive number, or all");
}

/**
 * Prints new events until stopped. If the server closes the stream, resumes after the last event.
 */
async function follow(call: Call<ListOptions>): Promise<void> {
  const { terminal, options, server } = call;
  const { project, since, until, limit } = options;
  rejectUnused({ "--since": since, "--until": until, "--limit": limit }, "with --follow");
  const { log, params } = logOf(project);
  const signal = terminal.stopSignal(null);
  const print = eventPrinter(call);
  let after: number | undefined;
  while (!signal.aborted) {
    const opened = server.stream(`GET ${log}/stream`, { params, query: { after }, signal });
    for await (const { id, data } of eventsOf(streamText(opened, signal))) {
      if (id !== "") after = Number(id);
      const event: Partial<ApiEvent> = data === "" ? {} : JSON.parse(data);
      if (data !== "" && matchesFilters(event, options)) print(event);
    }
    await sleep(reconnectMs, undefined, { signal }).catch(() => undefined);
  }
}

const reconnectMs = 1_000;
/** Streamed rows cannot be measured in advance; these column widths fit most values. */
const widths = [20, 12, 9, 14, 6];

/** Returns a function that prints an event on one line: as JSON, as its ID or as a table row. */
function eventPrinter({
  terminal,
  options,
}: Call<ListOptions>): (event: Partial<ApiEvent>) => void {
  if (options.json === true) return (event) => terminal.out(`${jsonText(event)}\n`);
  if (options.quiet === true) return ({ id }) => terminal.out(`${id}\n`);
  const shown = columnsFor(options);
  const heads = Object.keys(shown).map((head, index) => head.padEnd(widths[index] ?? 0));
  const table = openTable(terminal, heads);
  table.add([]);
  return (event) => table.add([Object.values(shown).map((cell) => textOf(cell(event)))]);
}

/** Yields the stream's text. A lost connection ends the stream; an error response throws. */
async function* streamText(
  opened: Promise<AsyncIterable<string>>,
  signal: AbortSignal,
): AsyncGenerator<string> {
  try {
    yield* await opened;
  } catch (error) {
    if (error instanceof CommandFailure && !signal.aborted) throw error;
  }
}

function matchesFilters(event: Partial<ApiEvent>, { by, operation, kind }: Filters): boolean {
  const wanted = [
    [by, event.username],
    [operation, event.operation],
    [kind, event.resource_type],
  ] as const;
  return wanted.every(([word, own]) => word === undefined || word === own);
}

const progressIntervalMs = 1_000;

const verify = verb({
  name: "verify",
  description:
    "Verify that the audit log is unmodified. Each entry contains the hash of the previous " +
    "entry.",
  notes: "The exit code is 0 if the log is intact and 1 if it is not.",
  examples: ["sampan audit verify"],
  async run(call) {
    const { server, terminal, options } = call;
    let checked = 0;
    let after = 0;
    let reportedMs = Date.now();
    for (;;) {
      const { body: page } = await server.demand("GET /audit/verify", { query: { after } });
      checked += page.checked;
      if (page.broken !== null) {
        if (options.json === true) printJson(terminal, { checked, broken: page.broken });
        throw new CommandFailure(
          `audit log verification failed: entry ${page.broken} was modified; ${checked} ` +
            "entries are intact",
        );
      }
      if (page.done) {
        const { seq = 0, hash = "" } = page.last ?? {};
        const text = `the audit log is intact: ${checked} entries\nlast: ${seq}, hash ${hash}`;
        printDone(call, { text, json: { checked, broken: null, last: page.last } });
        return;
      }
      after = page.last?.seq ?? after;
      if (options.json === true || Date.now() < reportedMs + progressIntervalMs) continue;
      reportedMs = Date.now();
      terminal.err(`sampan: verified ${checked} entries so far\n`);
    }
  },
});

/** `other` stands for every event type except the first three. */
const allEvents = "create_artifact,delete_artifact,pull_artifact,other";

const retentionHoursDefault = 90 * 24;

/** The server ignores a name that matches no event, so the form is checked here. */
function parseEvents(text: string): string {
  const names = text
    .toLowerCase()
    .split(",")
    .flatMap((name) => name.trim() || []);
  if (names.join() === "all") return allEvents;
  if (names.length === 0 || names.some((name) => !/^(other|[a-z-]+_[a-z_-]+)$/.test(name))) {
    throw new InvalidArgumentError("expected event types such as create_artifact, or all");
  }
  return names.join();
}

const purge: Noun = {
  name: "purge",
  description: "Delete old audit log entries, now or on a schedule.",
  verbs: recurringVerbs<{ keep?: number; event?: string; dryRun?: boolean }>({
    words: "audit purge",
    what: "purge",
    path: "/system/purgeaudit",
    queue: "purge_audit_log",
    options: [
      {
        flags: "--keep <DAYS>",
        means: "retention in days, or a duration such as 36h; default: 90",
        parse: (text) => parseWholeUnits(text, "h", "d"),
      },
      {
        flags: "--event <NAMES>",
        means: "event types to delete, such as create_artifact,delete_artifact; default: all",
        parse: parseEvents,
      },
      { flags: "--dry-run", means: "report what would be deleted without deleting it" },
    ],
    defaults: {
      audit_retention_hour: retentionHoursDefault,
      include_event_types: allEvents,
      dry_run: false,
    },
    parameters: ({ keep, event, dryRun }) => ({
      audit_retention_hour: keep,
      include_event_types: event,
      dry_run: dryRun,
    }),
    describe: ({ audit_retention_hour: hours, include_event_types: events }) => ({
      retention: Number(hours) % 24 === 0 ? `${Number(hours) / 24} days` : `${hours} hours`,
      events: events === allEvents ? "all" : String(events),
    }),
    result: ({ purged_events: count, dry_run: isDry }) =>
      count === undefined ? undefined : `${isDry === true ? "would delete" : "deleted"} ${count}`,
  }),
};

export const auditNoun: Noun = {
  name: "audit",
  description: "List, export, verify and purge the audit log.",
  verbs: [list, exportLog, verify],
  nouns: [purge],
};
