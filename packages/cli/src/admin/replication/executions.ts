// The verbs of `sampan replication` that start, list and stop executions, and print their logs.

import { formatBytes } from "@sampan/env/parse";
import type { ApiReplicationExecution, ApiReplicationTask } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { rejectUnused } from "../../input.ts";
import { printable, printJson, printTable, warn } from "../../output.ts";
import { findIn, pagesOf, printRows, readAll } from "../client/lists.ts";
import { printDone } from "../client/results.ts";
import type { ServerClient } from "../client/server-client.ts";
import { wholeSeconds } from "../client/times.ts";
import { type Call, type Verb, verb } from "../client/verb.ts";
import { noWaitOption, timeoutOption, type WaitOptions, waitFor } from "../scanning/wait.ts";
import { findPolicy, type Policy, policyWord } from "./lookup.ts";

type Execution = Partial<ApiReplicationExecution>;

const noMatchNote = "sampan: no artifact matches the policy\n";

function statusWord(status: string | undefined): string {
  if (status === "InProgress") return "running";
  return status === "Succeed" ? "succeeded" : (status ?? "").toLowerCase();
}

function progressText(execution: Execution): string {
  const { total = 0, succeed = 0, failed = 0, stopped = 0 } = execution;
  if (total === 0) return execution.status === "InProgress" ? "listing artifacts" : "no tasks";
  const parts = [`${succeed} of ${total} ${total === 1 ? "task" : "tasks"} done`];
  if (failed > 0) parts.push(`${failed} failed`);
  if (stopped > 0) parts.push(`${stopped} stopped`);
  if (execution.saved_by_deltas)
    parts.push(`${formatBytes(execution.saved_by_deltas)} saved by deltas`);
  return parts.join(", ");
}

interface RunOptions extends WaitOptions {
  readonly dryRun?: boolean;
  readonly wait?: boolean;
}

const run = verb<RunOptions>({
  name: "run",
  words: policyWord,
  description: "Run a policy now. Waits until it finishes, and exits with 1 if it fails.",
  options: [
    { flags: "--dry-run", means: "list what would be copied without copying it" },
    { flags: "--wait", means: "wait until it finishes (default)" },
    noWaitOption,
    timeoutOption("no limit"),
  ],
  quiet: "the execution ID, or the sources of a dry run",
  notes: "Ctrl-C ends the wait, but the execution continues on the server.",
  examples: ["sampan replication run to-eu", "sampan replication run to-eu --dry-run"],
  async run(call, given) {
    const { dryRun, wait, timeout } = call.options;
    if (wait === false) {
      rejectUnused({ "--timeout": timeout, "--dry-run": dryRun }, "with --no-wait");
    }
    const policy = await findPolicy(call.server, given);
    if (dryRun === true) return printDryRun(call, policy);
    const { headers } = await call.server.demand("POST /replication/executions", {
      body: { policy_id: policy.id },
    });
    const id = Number(headers.get("location")?.split("/").at(-1));
    const logs = `sampan replication logs ${policy.id} ${id}`;
    if (wait === false) {
      const { status, status_text: delay } = await readExecution(call.server, id);
      if (status === "InProgress" && delay) warn(call.terminal, printable(delay));
      const text = `started execution ${id} of ${policy.name}; follow it with: ${logs}`;
      return printDone(call, { text, json: { id }, name: id });
    }

    const execution = await waitFor<Execution>(call, {
      name: `execution ${id} of ${policy.name}`,
      defaultTimeoutS: Number.POSITIVE_INFINITY,
      queue: "replication",
      read: () => readExecution(call.server, id),
      progress(now) {
        if (now.status !== "InProgress") return null;
        return `${progressText(now)}${now.status_text ? `; ${printable(now.status_text)}` : ""}`;
      },
    });
    const outcome = statusWord(execution.status);
    printDone(call, { text: `${outcome}: ${progressText(execution)}`, json: execution, name: id });
    if (execution.status === "Succeed") {
      if (execution.total === 0) call.terminal.err(noMatchNote);
      return;
    }
    const cause = execution.status_text ? `: ${execution.status_text}` : "";
    throw new CommandFailure(`execution ${id} ${outcome}${cause}\nfor details, run: ${logs}`);
  },
});

/** A dry run lists the source and asks the destination about every tag. */
const dryRunTimeoutS = 600;

async function printDryRun(call: Call<RunOptions>, policy: Policy): Promise<void> {
  const { server, terminal, options } = call;
  const timeoutMs = Math.min((options.timeout ?? dryRunTimeoutS) * 1000, 2 ** 31 - 1);
  const { body: result } = await server.demand("POST /replication/policies/:policy/dry-run", {
    params: { policy: policy.id },
    timeoutMs,
  });

  const { items } = result;
  const copies = items.filter(({ action }) => action === "copy" || action === "overwrite");
  if (options.json === true) {
    printJson(terminal, result);
  } else if (options.quiet === true) {
    for (const item of copies) terminal.out(`${printable(item.src_resource)}\n`);
  } else {
    const rows = items.map((item) => [item.action, item.src_resource, item.dst_resource]);
    if (rows.length > 0) printTable(terminal, ["ACTION", "SOURCE", "DESTINATION"], rows);
    for (const { src_resource: name, message } of copies) {
      if (message) terminal.out(`${printable(`${name}: ${message}`)}\n`);
    }
    terminal.out(`${copies.length} to copy, ${result.up_to_date} up to date\n`);
  }
  if (items.length === 0 && result.up_to_date === 0) terminal.err(noMatchNote);
  for (const text of result.collisions ?? []) terminal.err(`warning: ${printable(text)}\n`);
  if (result.truncated) terminal.err("sampan: the comparison ended at its limit; there is more\n");
  if (items.some(({ action }) => action === "conflict")) {
    terminal.err("sampan: a conflict is a tag that differs; the policy has --no-override\n");
  }
  const errors = items.filter(({ action }) => action === "error");
  if (errors.length === 0) return;
  throw new CommandFailure(
    errors.map((item) => `${item.src_resource}: ${item.message}`).join("\n"),
  );
}

async function readExecution(server: ServerClient, id: number | string): Promise<Execution> {
  const { body } = await server.demand("GET /replication/executions/:execution", {
    params: { execution: id },
  });
  return body;
}

/** Asks only for the policies that `names` lacks. A deleted one gets an entry without a name. */
async function addPolicyNames(
  server: ServerClient,
  page: readonly Execution[],
  names: Map<number | undefined, string | undefined>,
): Promise<void> {
  const ids = [...new Set(page.flatMap(({ policy_id }) => policy_id ?? [])).difference(names)];
  if (ids.length === 0) return;
  for (const id of ids) names.set(id, undefined);
  const query = { q: `id={${ids.join(" ")}}` };
  for (const { id, name } of await readAll(server, "GET /replication/policies", { query }))
    names.set(id, name);
}

const executions = verb({
  name: "executions",
  words: { "[POLICY]": "the name or ID of a policy; default: all" },
  description: "List executions. The newest come first.",
  quiet: "the IDs",
  examples: ["sampan replication executions to-eu"],
  async run(call, given?: string) {
    const policy = given === undefined ? undefined : await findPolicy(call.server, given);
    const names = new Map<number | undefined, string | undefined>();
    if (policy !== undefined) names.set(policy.id, policy.name);
    async function* pages(): AsyncGenerator<readonly Execution[]> {
      const query = { policy_id: policy?.id };
      for await (const page of pagesOf(call.server, "GET /replication/executions", { query })) {
        await addPolicyNames(call.server, page, names);
        yield page;
      }
    }
    await printRows(call, pages(), {
      plural: "replication executions",
      name: ({ id }) => id,
      columns: {
        ID: ({ id }) => id,
        POLICY: ({ policy_id }) => names.get(policy_id) ?? policy_id,
        STARTED: ({ start_time }) => wholeSeconds(start_time),
        TRIGGER: ({ trigger }) => (trigger === "event_based" ? "event" : trigger),
        STATE: ({ status }) => statusWord(status),
        PROGRESS: progressText,
      },
    });
  },
});

/** Returns the execution with the given ID, or else the policy's newest. */
async function findExecution(server: ServerClient, policy: Policy, id?: string) {
  if (id === undefined) {
    const query = { policy_id: policy.id };
    const newest = await findIn(server, "GET /replication/executions", { query }, () => true);
    if (newest !== null) return newest;
    throw new CommandFailure(`replication policy ${policy.name} has no executions`);
  }
  if (!/^\d+$/.test(id)) {
    throw new CommandFailure(`invalid execution ID "${id}"; see sampan replication executions`, 2);
  }
  const execution = await readExecution(server, id);
  if (execution.policy_id === policy.id) return execution;
  throw new CommandFailure(`execution ${id} does not belong to the policy ${policy.name}`);
}

const stop = verb({
  name: "stop",
  words: { ...policyWord, "[EXECUTION]": "the ID of an execution; default: all running ones" },
  description: "Stop the running executions of a policy.",
  notes: `The policy starts again at its next trigger. To pause it, use
sampan replication update POLICY --disable.`,
  examples: ["sampan replication stop to-eu", "sampan replication stop to-eu 12"],
  async run(call, given, id?: string) {
    const { server } = call;
    const policy = await findPolicy(server, given);
    const found: Execution[] = [];
    if (id === undefined) {
      const pages = pagesOf(server, "GET /replication/executions", {
        query: { policy_id: policy.id, status: "InProgress" },
      });
      for await (const page of pages) found.push(...page);
    } else {
      found.push(await findExecution(server, policy, id));
    }
    const ids = found.flatMap((one) => (one.status === "InProgress" ? (one.id ?? []) : []));
    if (ids.length === 0) {
      throw new CommandFailure(
        id === undefined
          ? `replication policy ${policy.name} has no running execution`
          : `cannot stop execution ${id}: it has already finished`,
      );
    }
    for (const running of ids)
      await server.demand("PUT /replication/executions/:execution", {
        params: { execution: running },
      });
    const text = ids.map((one) => `stopping execution ${one} of ${policy.name}`).join("\n");
    printDone(call, { text, json: { ids } });
  },
});

const logs = verb<{ failed?: boolean }>({
  name: "logs",
  words: { ...policyWord, "[EXECUTION]": "the ID of an execution; default: the newest" },
  description: "Print the tasks of an execution, each with its log.",
  options: [{ flags: "--failed", means: "only the tasks that failed" }],
  examples: ["sampan replication logs to-eu", "sampan replication logs to-eu 12 --failed"],
  async run({ server, terminal, options }, given, id?: string) {
    const execution = await findExecution(server, await findPolicy(server, given), id);
    const isJson = options.json === true;
    if (!isJson) {
      const summary = `${statusWord(execution.status)}: ${progressText(execution)}`;
      terminal.out(`execution ${execution.id} ${summary}\n`);
      if (execution.status_text) terminal.out(`${printable(execution.status_text)}\n`);
    }
    const tasks: object[] = [];
    const pages = pagesOf(server, "GET /replication/executions/:execution/tasks", {
      params: { execution: execution.id ?? 0 },
      query: { status: options.failed ? "Failed" : undefined, sort: "id" },
    });
    for await (const page of pages) {
      for (const task of page) {
        const { text: log } = await server.demand(
          "GET /replication/executions/:execution/tasks/:task/log",
          { params: { execution: execution.id ?? 0, task: task.id } },
        );
        if (isJson) tasks.push({ ...task, log });
        else terminal.out(taskText(task, log));
      }
    }
    if (isJson) printJson(terminal, { ...execution, tasks });
  },
});

function taskText(task: Partial<ApiReplicationTask>, log: string): string {
  const resources = task.src_resource ? ` ${task.src_resource} -> ${task.dst_resource}` : "";
  const title = `task ${task.id} ${statusWord(task.status)}: ${task.operation}${resources}`;
  const lines = log.split("\n").filter((line) => line !== "");
  return `\n${[title, ...lines].map(printable).join("\n  ")}\n`;
}

export const executionVerbs: readonly Verb[] = [run, executions, stop, logs];
