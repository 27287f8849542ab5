// The verbs of `sampan preheat-policy` that start, list and stop executions, and print their logs.

import type { ParamsOf } from "@sampan/registry/api";
import type { ApiPreheatExecution, ApiPreheatTask } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { rejectUnused } from "../../input.ts";
import { printable, printJson } from "../../output.ts";
import { stateOf, warnIfPaused } from "../client/executions.ts";
import { findIn, pagesOf, printList } from "../client/lists.ts";
import { printDone } from "../client/results.ts";
import { wholeSeconds } from "../client/times.ts";
import { type Call, type Verb, verb } from "../client/verb.ts";
import { noWaitOption, timeoutOption, type WaitOptions, waitFor } from "../scanning/wait.ts";

type Execution = Partial<ApiPreheatExecution>;

export const projectWord = { "<PROJECT>": "the project" } as const;
export const policyWords = { ...projectWord, "<POLICY>": "the name of the policy" } as const;

export const preheatRoute = "/projects/:project/preheat/policies/:policy";

function progressOf({ metrics }: Execution): string {
  const failed = metrics?.error_task_count ? `, ${metrics.error_task_count} failed` : "";
  return `${metrics?.success_task_count ?? 0} of ${metrics?.task_count ?? 0} preheated${failed}`;
}

function summaryOf(execution: Execution): string {
  const message = execution.status_message ? `\n${execution.status_message}` : "";
  return `execution ${execution.id} ${stateOf(execution)}: ${progressOf(execution)}${message}`;
}

async function readExecution(
  { server }: Call,
  policy: ParamsOf<`GET ${typeof preheatRoute}`>,
  id: string,
): Promise<Execution> {
  if (!/^\d+$/.test(id)) throw new CommandFailure(`invalid execution ID "${id}"`, 2);
  const { body } = await server.demand(`GET ${preheatRoute}/executions/:execution`, {
    params: { ...policy, execution: id },
  });
  return body;
}

const run = verb<WaitOptions & { wait?: boolean }>({
  name: "run",
  words: policyWords,
  description: "Preheat all images that a policy selects. Waits, and exits with 1 on failure.",
  options: [noWaitOption, timeoutOption("no limit")],
  quiet: "the execution ID",
  examples: ["sampan preheat-policy run team-a releases"],
  async run(call, project, name) {
    const { wait, timeout } = call.options;
    if (wait === false) rejectUnused({ "--timeout": timeout }, "with --no-wait");
    const policy = { project, policy: name };
    const request = { params: policy, harborBody: { name } };
    const started = await call.server.demand(`POST ${preheatRoute}`, request);
    const id = started.headers.get("location")?.split("/").at(-1) ?? "";
    await warnIfPaused(call, "p2p_preheat");
    if (wait === false) {
      return printDone(call, {
        text: `started execution ${id}`,
        json: { id: Number(id) },
        name: id,
      });
    }
    const ended = await waitFor<Execution>(call, {
      name: `execution ${id} of ${name}`,
      defaultTimeoutS: Number.POSITIVE_INFINITY,
      queue: "p2p_preheat",
      read: () => readExecution(call, policy, id),
      progress: (now) => (now.status === "Running" ? progressOf(now) : null),
    });
    printDone(call, { text: summaryOf(ended), json: ended, name: id });
    if (ended.status === "Success") return;
    const logs = `sampan preheat-policy logs ${project} ${name} ${id}`;
    throw new CommandFailure(`execution ${id} ${stateOf(ended)}; for details, run: ${logs}`);
  },
});

const executions = verb({
  name: "executions",
  words: policyWords,
  description: "List the executions of a policy. The newest come first.",
  quiet: "the IDs",
  examples: ["sampan preheat-policy executions team-a releases"],
  run: (call, project, name) =>
    printList(call, `GET ${preheatRoute}/executions`, {
      params: { project, policy: name },
      plural: "preheat executions",
      name: (row) => row.id,
      columns: {
        ID: (row) => row.id,
        STARTED: (row) => wholeSeconds(row.start_time),
        TRIGGER: (row) => row.trigger?.replace("_based", ""),
        STATE: stateOf,
        IMAGES: progressOf,
      },
    }),
});

const stop = verb({
  name: "stop",
  words: { ...policyWords, "[EXECUTION]": "the ID of an execution; default: all running ones" },
  description: "Stop the running executions of a policy.",
  examples: ["sampan preheat-policy stop team-a releases"],
  async run(call, project, name, id?: string) {
    const policy = { project, policy: name };
    const found: Execution[] = id === undefined ? [] : [await readExecution(call, policy, id)];
    if (id === undefined) {
      const pages = pagesOf(call.server, `GET ${preheatRoute}/executions`, {
        params: policy,
        query: { q: "status=Running" },
      });
      for await (const page of pages) found.push(...page);
    }
    const ids = found.flatMap((each) => (each.status === "Running" ? (each.id ?? []) : []));
    if (ids.length === 0) throw new CommandFailure("nothing to stop: no such execution is running");
    for (const each of ids) {
      await call.server.demand(`PATCH ${preheatRoute}/executions/:execution`, {
        params: { ...policy, execution: each },
        body: { status: "Stopped" },
      });
    }
    printDone(call, { text: `stopping execution ${ids.join(", ")}`, json: { ids } });
  },
});

const logs = verb({
  name: "logs",
  words: { ...policyWords, "[EXECUTION]": "the ID of an execution; default: the newest" },
  description: "Print the log of each image in an execution.",
  examples: ["sampan preheat-policy logs team-a releases"],
  async run(call, project, name, id?: string) {
    const { server, terminal, options } = call;
    const policy = { project, policy: name };
    const execution = await (id === undefined
      ? findIn(server, `GET ${preheatRoute}/executions`, { params: policy }, () => true)
      : readExecution(call, policy, id));
    if (execution === null) throw new CommandFailure(`preheat policy ${name} has no executions`);
    const params = { ...policy, execution: execution.id ?? 0 };
    const tasks: (Partial<ApiPreheatTask> & { log: string })[] = [];
    const pages = pagesOf(server, `GET ${preheatRoute}/executions/:execution/tasks`, {
      params,
    });
    for await (const page of pages) {
      for (const task of page) {
        const { text: log } = await server.demand(
          `GET ${preheatRoute}/executions/:execution/tasks/:task/logs`,
          { params: { ...params, task: task.id } },
        );
        tasks.push({ ...task, log });
      }
    }
    if (options.json === true) return printJson(terminal, { ...execution, tasks });
    const lines = summaryOf(execution).split("\n");
    for (const task of tasks) {
      lines.push("", `${task.extra_attrs?.artifact} ${stateOf(task)}`);
      for (const line of task.log.split("\n")) if (line !== "") lines.push(`  ${line}`);
    }
    terminal.out(`${lines.map(printable).join("\n")}\n`);
  },
});

export const preheatExecutionVerbs: readonly Verb[] = [run, executions, stop, logs];
