// The verbs of `sampan retention` that start, list and stop executions, and print their logs.

import { formatBytes } from "@sampan/env/parse";
import type {
  ApiRetentionExecution,
  ApiRetentionPolicy,
  ApiRetentionTask,
} from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { rejectUnused } from "../../input.ts";
import { openTable, printable, printJson, warn } from "../../output.ts";
import { createdId, parseId, stateOf, warnIfPaused } from "../client/executions.ts";
import { findIn, pagesOf, printList, printRows } from "../client/lists.ts";
import { lineOf } from "../client/paths.ts";
import { confirm, printDone, yesOption } from "../client/results.ts";
import { wholeSeconds } from "../client/times.ts";
import { type Call, type Verb, verb } from "../client/verb.ts";
import { noWaitOption, timeoutOption, type WaitOptions, waitFor } from "../scanning/wait.ts";
import { prepareUndo } from "../trash/notices.ts";
import { counted, projectWord, requirePolicy, ruleText } from "./policy.ts";

type Execution = Partial<ApiRetentionExecution>;
type Task = Partial<ApiRetentionTask>;

const executionWords = {
  ...projectWord,
  "[EXECUTION]": "the ID of an execution; default: the newest",
} as const;

const executionsRoute = "/retentions/:policy/executions";
const tasksRoute = `${executionsRoute}/:execution/tasks` as const;

const paramsOf = (policy: ApiRetentionPolicy, execution = 0) => ({
  policy: policy.id ?? 0,
  execution,
});

const tasksOf = ({ server }: Call, policy: ApiRetentionPolicy, execution: number | undefined) =>
  pagesOf(server, `GET ${tasksRoute}`, { params: paramsOf(policy, execution) });

const isRunning = ({ status }: Execution): boolean => status === "Running" || status === "Pending";

export function newestExecution(call: Call, policy: ApiRetentionPolicy): Promise<Execution | null> {
  return findIn(call.server, `GET ${executionsRoute}`, { params: paramsOf(policy) }, () => true);
}

/** Harbor's API has no operation that reads one execution. */
async function findExecution(call: Call, policy: ApiRetentionPolicy, text: string | undefined) {
  const id = text === undefined ? undefined : parseId(text, "execution ID");
  const fits = (execution: Execution) => id === undefined || execution.id === id;
  const params = paramsOf(policy);
  const found = await findIn(call.server, `GET ${executionsRoute}`, { params }, fits);
  if (found !== null) return found;
  throw new CommandFailure(
    `the retention policy has no execution${id === undefined ? "s" : ` ${id}`}`,
  );
}

function resultOf(counts: Task | Execution, isDryRun: boolean | undefined): string {
  const { deleted_artifacts: artifacts, deleted_tags: tags = 0, freed_bytes: bytes = 0 } = counts;
  // Harbor does not report these counts.
  if (artifacts === undefined) return "";
  const what = `${counted(artifacts, "artifact")} and ${counted(tags, "tag")}`;
  const now = formatBytes(bytes - (counts.trash_bytes ?? 0));
  const later = counts.trash_bytes
    ? ` now and ${formatBytes(counts.trash_bytes)} when they leave the recycle bin`
    : "";
  const spared = counts.spared
    ? `; spared ${counts.spared} that no rule retains, for seven days from their restore`
    : "";
  const running = counts.running ? `; kept ${counts.running} because of running containers` : "";
  const emptied = counts.emptied
    ? `; ${counts.emptied} ${counts.emptied === 1 ? "repository" : "repositories"} left empty`
    : "";
  const notes = spared + running + emptied;
  return `${isDryRun ? "would delete" : "deleted"} ${what}, freeing ${now}${later}${notes}`;
}

export function summaryOf(execution: Execution): string {
  const { id, dry_run: isDryRun, status_message: message } = execution;
  const details = [resultOf(execution, isDryRun), message].filter(Boolean).join("; ");
  const head = `${isDryRun ? "dry run" : "execution"} ${id} ${stateOf(execution)}`;
  return details === "" ? head : `${head}: ${details}`;
}

const run = verb<WaitOptions & { dryRun?: boolean; yes?: boolean; wait?: boolean }>({
  name: "run",
  words: projectWord,
  description: "Delete what no rule retains. Waits, and exits with 1 on failure.",
  options: [
    { flags: "--dry-run", means: "report what would be deleted and the bytes freed" },
    yesOption,
    noWaitOption,
    timeoutOption("no limit"),
  ],
  quiet: "the execution ID",
  notes: `The storage is freed when the artifacts leave the recycle bin. Until then,
undo a run with: sampan trash restore PROJECT --retention EXECUTION`,
  examples: ["sampan retention run team-a --dry-run", "sampan retention run team-a --yes"],
  async run(call, project) {
    const { dryRun = false, yes, wait, timeout } = call.options;
    if (wait === false) rejectUnused({ "--timeout": timeout }, "with --no-wait");
    if (dryRun) rejectUnused({ "--yes": yes }, "with --dry-run");
    const policy = await requirePolicy(call, project);
    const rules = (policy.rules ?? []).filter((rule) => !rule.disabled);
    if (rules.length === 0) {
      throw new CommandFailure(
        `cannot run the retention policy of ${project}: it has no enabled rule; add or enable one`,
      );
    }
    const undo = await prepareUndo(call, project);
    if (!dryRun) {
      const lines = [
        `The retention rules of ${project} are:`,
        ...rules.map((rule) => `  ${ruleText(rule)}`),
        `All other ${policy.unit ?? "artifact"}s in these repositories will be deleted.${undo.notice}`,
      ];
      await confirm(call, lines.join("\n"));
    }

    const body = { dry_run: dryRun };
    const params = paramsOf(policy);
    const recordPath = lineOf("GET /retentions/:policy", { params }).path;
    const request = { params, body, basedOn: policy, recordPath };
    const id = createdId(await call.server.demand(`POST ${executionsRoute}`, request));
    await warnIfPaused(call, "retention");
    const name = `${dryRun ? "dry run" : "execution"} ${id}`;
    if (wait === false) return printDone(call, { text: `started ${name}`, json: { id }, name: id });
    const ended = await waitFor<Execution>(call, {
      name,
      defaultTimeoutS: Number.POSITIVE_INFINITY,
      queue: dryRun ? undefined : "retention",
      read: () => findExecution(call, policy, String(id)),
      progress: (now) => (isRunning(now) ? `${now.total ?? 0} evaluated` : null),
    });
    const { json, quiet } = call.options;
    if (json !== true && quiet !== true) await printRepositories(call, policy, id);
    if (ended.emptied) await warnOfEmptied(call, policy, ended);
    const details = `for details, run: sampan retention logs ${project} ${id}`;
    const hasSucceeded = ended.status === "Success";
    const listing =
      ended.deleted_artifacts || ended.deleted_tags
        ? [`for a list, run: sampan retention deletions ${project} ${id}`]
        : [];
    const text = [summaryOf(ended), ...(hasSucceeded ? [...listing, details] : [])].join("\n");
    printDone(call, { text, json: ended, name: id });
    if (!dryRun && (ended.deleted_artifacts || ended.deleted_tags))
      undo.print(`${project} --retention ${id}`, "out");
    if (!hasSucceeded) throw new CommandFailure(`${name} ${stateOf(ended)}; ${details}`);
  },
});

/** The execution names only the first repositories, so this reads its tasks. */
async function warnOfEmptied(call: Call, policy: ApiRetentionPolicy, execution: Execution) {
  const effect = execution.dry_run ? "a run would empty" : "the run has emptied";
  for await (const page of tasksOf(call, policy, execution.id)) {
    const names = page.flatMap(({ emptied, repository = "" }) => (emptied ? repository : []));
    if (names.length === 0) continue;
    call.terminal.err(`warning: retention: ${effect} ${printable(names.join(", "))}\n`);
  }
}

async function printRepositories(call: Call, policy: ApiRetentionPolicy, id: number) {
  const table = openTable(call.terminal, ["REPOSITORY", "STATE", "TOTAL", "RETAINED", "FREED"]);
  for await (const page of tasksOf(call, policy, id)) {
    const rows = page.map((task) => [
      task.repository ?? "",
      stateOf(task),
      String(task.total ?? 0),
      String(task.retained ?? 0),
      task.freed_bytes === undefined
        ? "-"
        : formatBytes(task.freed_bytes - (task.trash_bytes ?? 0)),
    ]);
    if (rows.length > 0) table.add(rows);
  }
}

const executions = verb({
  name: "executions",
  words: projectWord,
  description: "List the executions and dry runs. The newest come first.",
  quiet: "the IDs",
  examples: ["sampan retention executions team-a"],
  run: async (call, project) =>
    printList(call, `GET ${executionsRoute}`, {
      params: paramsOf(await requirePolicy(call, project)),
      plural: "retention executions",
      name: (row) => row.id,
      columns: {
        ID: (row) => row.id,
        STARTED: (row) => wholeSeconds(row.start_time),
        TRIGGER: (row) => row.trigger?.toLowerCase(),
        STATE: stateOf,
        RESULT: (row) => resultOf(row, row.dry_run),
      },
    }),
});

const logs = verb<{ repository?: string }>({
  name: "logs",
  words: executionWords,
  description: "Print what an execution retained and deleted in each repository.",
  options: [{ flags: "--repository <NAME>", means: "only this repository" }],
  examples: ["sampan retention logs team-a", "sampan retention logs team-a 12 --repository app"],
  async run(call, project, id?: string) {
    const { server, terminal, options } = call;
    const policy = await requirePolicy(call, project);
    const execution = await findExecution(call, policy, id);
    const wanted = options.repository?.trim();
    const tasks: Task[] = [];
    for await (const page of tasksOf(call, policy, execution.id)) {
      const names = ({ repository }: Task) => [undefined, repository, `${project}/${repository}`];
      tasks.push(...page.filter((task) => names(task).includes(wanted)));
    }
    if (wanted !== undefined && tasks.length === 0) {
      throw new CommandFailure(`execution ${execution.id} did not cover repository ${wanted}`);
    }
    const readLog = async (task: Task) => {
      const params = { ...paramsOf(policy, execution.id), task: task.id ?? 0 };
      return (await server.demand(`GET ${tasksRoute}/:task`, { params })).text;
    };
    if (options.json === true) {
      const logged = [];
      for (const task of tasks) logged.push({ ...task, log: await readLog(task) });
      return printJson(terminal, { ...execution, tasks: logged });
    }
    terminal.out(`${summaryOf(execution)}\n`);
    for (const task of tasks) {
      const log = (await readLog(task)).trimEnd();
      terminal.out(`\n${project}/${task.repository} ${stateOf(task)}\n${log}\n`);
    }
  },
});

const deletions = verb({
  name: "deletions",
  words: executionWords,
  description: "List what an execution deleted, or what a dry run would delete.",
  quiet: "REPOSITORY@DIGEST",
  examples: ["sampan retention deletions team-a", "sampan retention deletions team-a 12"],
  async run(call, project, id?: string) {
    const policy = await requirePolicy(call, project);
    const execution = await findExecution(call, policy, id);
    const params = paramsOf(policy, execution.id);
    const route = `GET ${executionsRoute}/:execution/deletions` as const;
    async function* rows() {
      for await (const page of pagesOf(call.server, route, { params })) {
        for (const { repository: path, items = [], complete } of page) {
          const repository = `${project}/${path}`;
          if (!complete) warn(call.terminal, `the list of ${repository} is incomplete`);
          yield items.map((item) => ({ repository, ...item }));
        }
      }
    }
    await printRows<{ repository: string; digest: string; tags: string }>(call, rows(), {
      plural: "deletions",
      name: ({ repository, digest }) => `${repository}@${digest}`,
      columns: {
        REPOSITORY: ({ repository }) => repository,
        TAGS: ({ tags }) => tags,
        DIGEST: ({ digest }) => digest,
      },
    });
    call.terminal.err(`sampan: ${summaryOf(execution)}\n`);
  },
});

const stop = verb({
  name: "stop",
  words: executionWords,
  description: "Stop a running execution. To undo its deletions, use sampan trash restore.",
  examples: ["sampan retention stop team-a"],
  async run(call, project, text?: string) {
    const policy = await requirePolicy(call, project);
    const execution = await findExecution(call, policy, text);
    const { id } = execution;
    if (!isRunning(execution)) {
      throw new CommandFailure(`cannot stop execution ${id}: it has already finished`);
    }
    await call.server.demand(`PATCH ${executionsRoute}/:execution`, {
      params: paramsOf(policy, id),
      body: { action: "stop" },
    });
    printDone(call, { text: `stopping execution ${id}`, json: { id } });
  },
});

export const retentionExecutionVerbs: readonly Verb[] = [run, executions, deletions, logs, stop];
