// The verbs shared by scheduled jobs. In Harbor's API, garbage collection and the audit log purge
// have the same operations and differ only in their parameters.

import { setTimeout as sleep } from "node:timers/promises";
import { tryParseJsonObject } from "@sampan/env/parse";
import type { ApiJobExecution } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { printJson, warn } from "../../output.ts";
import { warnIfPaused, watchHold } from "./executions.ts";
import { printList } from "./lists.ts";
import { printDone, printObject } from "./results.ts";
import { wholeSeconds } from "./times.ts";
import { type Call, type Verb, type VerbOption, verb } from "./verb.ts";

type JobParameters = Readonly<Record<string, unknown>>;

export interface Recurring<Options extends object> {
  /** The command that precedes the verb, such as `gc`. */
  readonly words: string;
  /** The name of one run, such as `garbage collection`. */
  readonly what: string;
  /** The job's base path in Harbor's API. */
  readonly path: "/system/gc" | "/system/purgeaudit";
  /** The name of its queue in `sampan job queues`. */
  readonly queue: string;
  readonly options: readonly VerbOption[];
  readonly defaults: JobParameters;
  /** Maps the options to the job's parameters. An option that was not given maps to undefined. */
  parameters(options: Options): JobParameters;
  /** Returns the fields that show a schedule's parameters, other than `dry_run`. */
  describe(parameters: JobParameters): Readonly<Record<string, string>>;
  /** Summarizes the result of a run. */
  result(attributes: Readonly<Record<string, unknown>>): string | undefined;
}

export const whens = ["hourly", "daily", "weekly", "never"] as const;
const presets = ["Hourly", "Daily", "Weekly"] as const;
/** Harbor's cron expressions start with a seconds field. */
const crons = { Hourly: "0 0 * * * *", Daily: "0 0 0 * * *", Weekly: "0 0 0 * * 0" } as const;

export function recurringVerbs<Options extends object>(work: Recurring<Options>): Verb[] {
  return [runVerb(work), historyVerb(work), logsVerb(work), stopVerb(work), scheduleVerb(work)];
}

function runVerb<Options extends object>({ words, what, path, ...work }: Recurring<Options>) {
  return verb<Options & { wait?: boolean }>({
    name: "run",
    description: `Start a ${what} now. It runs in the background.`,
    options: [
      ...work.options,
      { flags: "--wait", means: "wait until it finishes; exit with 1 if it fails" },
    ],
    quiet: "the ID",
    examples: [`sampan ${words} run`],
    async run(call) {
      const parameters = { ...work.defaults, ...definedOnly(work.parameters(call.options)) };
      const body = { schedule: { type: "Manual" }, parameters } as const;
      const { headers } = await call.server.demand(`POST ${path}/schedule`, { body });
      const id = headers.get("location")?.split("/").at(-1) ?? "";
      await warnIfPaused(call, work.queue);
      if (call.options.wait === true) {
        const queue = parameters["dry_run"] === true ? undefined : work.queue;
        return waitFor(call, { what, path, ...work }, { id, queue });
      }
      const text = `started ${what} ${id}; follow it with: sampan ${words} logs ${id}`;
      printDone(call, { text, json: { id: Number(id) }, name: id });
    },
  });
}

const pollMs = 500;

async function waitFor(
  call: Call,
  { what, path, result: resultOf }: Pick<Recurring<object>, "what" | "path" | "result">,
  { id, queue }: { readonly id: string; readonly queue: string | undefined },
): Promise<void> {
  const readHold = watchHold(call, queue);
  for (let shown: string | null = null; ;) {
    const { body: run } = await call.server.demand(`GET ${path}/:id`, { params: { id } });
    const state = run.job_status.toLowerCase();
    if (!/^(pending|running|scheduled)$/.test(state)) {
      const result = resultOf(attributesOf(run.job_parameters));
      const text = `${state}${result === undefined ? "" : `: ${result}`}`;
      printDone(call, { text, json: run, name: run.id });
      if (state === "success") return;
      throw new CommandFailure(`the job finished with status ${state}`);
    }
    const hold = await readHold();
    if (hold !== shown) call.terminal.err(`${what} ${id} is ${hold ?? "no longer on hold"}\n`);
    shown = hold;
    await sleep(pollMs);
  }
}

function historyVerb<Options extends object>({ words, what, path, result }: Recurring<Options>) {
  return verb({
    name: "history",
    description: `List past ${what}s. The newest come first.`,
    quiet: "the IDs",
    examples: [`sampan ${words} history`],
    run: (call) =>
      printList(call, `GET ${path}`, {
        query: { sort: "-creation_time" },
        plural: `${what}s`,
        name: ({ id }) => id,
        columns: {
          ID: ({ id }) => id,
          STARTED: ({ creation_time }) => wholeSeconds(creation_time),
          BY: ({ job_kind }) => job_kind?.toLowerCase(),
          STATE: ({ job_status }) => job_status?.toLowerCase(),
          RESULT: ({ job_parameters }) => result(attributesOf(job_parameters)),
        },
      }),
  });
}

const idWord = { "<ID>": "the ID shown in the history" } as const;

function logsVerb<Options extends object>({ words, what, path }: Recurring<Options>) {
  return verb({
    name: "logs",
    words: idWord,
    description: `Print the log of a ${what}.`,
    examples: [`sampan ${words} logs 12`],
    async run(call, id) {
      const { text } = await call.server.demand(`GET ${path}/:id/log`, { params: { id } });
      printLog(call, id, text);
    },
  });
}

function stopVerb<Options extends object>({ words, what, path }: Recurring<Options>) {
  return verb({
    name: "stop",
    words: idWord,
    description: `Stop a running ${what}.`,
    examples: [`sampan ${words} stop 12`],
    async run(call, id) {
      const params = { id };
      const { job_status: status } = (await call.server.demand(`GET ${path}/:id`, { params })).body;
      if (status !== "Running" && status !== "Pending") {
        const logs = `sampan ${words} logs ${id}`;
        throw new CommandFailure(`cannot stop ${what} ${id}: it has already finished; see ${logs}`);
      }
      await call.server.demand(`PUT ${path}/:id`, { params });
      printDone(call, { text: `stopping ${what} ${id}`, json: { id: Number(id) } });
    },
  });
}

function scheduleVerb<Options extends object>({ words, what, path, ...work }: Recurring<Options>) {
  const detailsOf = (parameters: JobParameters): Readonly<Record<string, string>> => ({
    ...work.describe(parameters),
    "dry run": parameters["dry_run"] === true ? "yes" : "no",
  });
  return verb<Options>({
    name: "schedule",
    words: { "[WHEN]": `${whens.join(", ")}, or a cron expression` },
    description: `Show or set the ${what} schedule.`,
    options: work.options.flatMap(withNegation),
    notes: `Options that you omit keep their values from the current schedule. The defaults
apply only to a new schedule.`,
    examples: [
      `sampan ${words} schedule`,
      `sampan ${words} schedule daily`,
      `sampan ${words} schedule '0 30 2 * * *'`,
    ],
    async run(call, when?: string) {
      const given = definedOnly(work.parameters(call.options));
      const schedule = when === undefined ? null : parseSchedule(when);
      const isSet = schedule !== null && schedule.type !== "None";
      if (!isSet && Object.keys(given).length > 0) {
        const example = `sampan ${words} schedule daily`;
        throw new CommandFailure(
          `the options have no effect unless you set a schedule, as in: ${example}`,
          2,
        );
      }

      // The body is empty if there is no schedule.
      const response = await call.server.demand(`GET ${path}/schedule`);
      const found: Partial<ApiJobExecution> = response.body ?? {};
      const before = found.schedule ?? null;
      const parameters = { ...work.defaults, ...attributesOf(found.job_parameters), ...given };
      const details = detailsOf(parameters);
      if (schedule === null) {
        const starts = scheduleText(before);
        const next = wholeSeconds(before?.next_scheduled_time);
        const facts = starts === "never" ? { starts } : { starts, next, ...details };
        printObject(call, { title: `${words} schedule`, facts, json: found });
        return;
      }

      const method = before === null ? "POST" : "PUT";
      await call.server.demand(`${method} ${path}/schedule`, {
        body: { schedule, parameters },
        basedOn: before === null ? undefined : found,
      });
      const ifNew = detailsOf({ ...work.defaults, ...given });
      for (const [name, value] of Object.entries(isSet ? details : {})) {
        if (value === ifNew[name]) continue;
        const kept = `kept "${name}: ${value}" from the previous schedule`;
        warn(
          call.terminal,
          `${kept}; the default is "${ifNew[name]}"; see sampan ${words} schedule --help`,
        );
      }
      const title = `set the ${what} schedule: ${scheduleText(schedule)}`;
      printObject(call, { title, facts: isSet ? details : {}, json: schedule });
    },
  });
}

/** Adds `--no-NAME` to a switch, because omitting the switch leaves a schedule's value unchanged. */
function withNegation(option: VerbOption): VerbOption[] {
  if (option.flags.includes("<")) return [option];
  return [
    option,
    { flags: option.flags.replace("--", "--no-"), means: `turn off ${option.flags}` },
  ];
}

function definedOnly(parameters: JobParameters): JobParameters {
  return Object.fromEntries(Object.entries(parameters).filter(([, value]) => value !== undefined));
}

export function printLog({ terminal, options }: Call, id: string, log: string): void {
  if (options.json === true) printJson(terminal, { id, log });
  else terminal.out(log === "" || log.endsWith("\n") ? log : `${log}\n`);
}

type Schedule = Partial<Pick<NonNullable<ApiJobExecution["schedule"]>, "type" | "cron">>;

export function parseSchedule(when: string): Schedule {
  const name = when.trim().toLowerCase();
  if (name === "never" || name === "none") return { type: "None" };
  const type = presets.find((each) => each.toLowerCase() === name);
  if (type !== undefined) return { type, cron: crons[type] };
  return { type: "Custom", cron: when };
}

export function scheduleText(
  schedule: { readonly type?: string; readonly cron?: string } | null,
): string {
  const { type = "None", cron = "" } = schedule ?? {};
  if (type === "None" || type === "") return "never";
  return type === "Custom" ? cron : type.toLowerCase();
}

function attributesOf(text = ""): Readonly<Record<string, unknown>> {
  return tryParseJsonObject(text) ?? {};
}
