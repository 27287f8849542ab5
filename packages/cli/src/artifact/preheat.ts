// Runs `sampan preheat`: starts a job through the supernode's job API and follows it to its end.

import { sleepUnlessAborted } from "@sampan/env/async";
import { createNodeEnv } from "@sampan/env/node";
import { formatBytes } from "@sampan/env/parse";
import { CommandFailure } from "../failure.ts";
import { printable, printJson, printTable } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import { openJobPort, type SupernodeAccess } from "./job-port.ts";
import { type JobOptions, jobArgs } from "./preheat-args.ts";

export interface PreheatOptions extends JobOptions {
  readonly caFile?: string;
  readonly quiet?: boolean;
  readonly json?: boolean;
}

/** The displayed fields of `PreheatStatus` in @sampan/p2p/supernode. */
interface Job {
  readonly id: number;
  readonly subject: string;
  readonly pull?: true;
  readonly startup?: true;
  readonly state: string;
  readonly error: string | null;
  readonly nodes: readonly {
    readonly node: string;
    readonly name: string;
    readonly zone: string;
    readonly state: string;
    readonly bytesDone: number;
    readonly bytesTotal: number;
    readonly error: string | null;
  }[];
}

const pollMs = 500;
/** The interval between progress lines if standard error is not a terminal. */
const logEveryMs = 10_000;
const jobsPath = "/oapi/v1/jobs";
const nodeIdColumns = 12;
const plainHttpRemedy = "; for a registry without TLS, start the supernode with --plain-http HOST";

export async function runPreheat(
  terminal: Terminal,
  { access, target }: { readonly target: string; readonly access: SupernodeAccess },
  options: PreheatOptions,
): Promise<void> {
  const args = await jobArgs(terminal, target, options);
  const env = createNodeEnv({ service: "cli", log: { level: "error", format: "pretty" } });
  const port = await openJobPort(env, access, { action: "preheat", caFile: options.caFile });
  const signal = terminal.stopSignal(null);
  const columns = options.quiet === true ? null : terminal.errorColumns();
  const redraw = (line: string): void => {
    if (columns === null) return;
    (terminal.unescaped ?? terminal).err(`\r\u001b[K${line.slice(0, columns - 1)}`);
  };
  let job: Job;
  try {
    const body = { type: "preheat", args };
    job = await port.call<Job>({ method: "POST", path: jobsPath, body }, "preheat");
    let loggedAt = env.clock.monotonic();
    while (job.state === "pending" || job.state === "running") {
      redraw(progressOf(job));
      const isDue = env.clock.monotonic() - loggedAt >= logEveryMs;
      if (isDue && columns === null && options.quiet !== true) {
        terminal.err(`${progressOf(job)}\n`);
        loggedAt = env.clock.monotonic();
      }
      const method = (await sleepUnlessAborted(env.clock, pollMs, signal)) ? "GET" : "DELETE";
      job = await port.call<Job>({ method, path: `${jobsPath}/${job.id}` }, "preheat");
    }
  } finally {
    redraw("");
    port.close();
  }
  if (options.json === true) printJson(terminal, job);
  else printResult(terminal, job);
  if (job.state === "succeeded") return;
  if (signal.aborted)
    throw new CommandFailure(`interrupted; cancelled preheating ${job.subject}`, 130);
  const errors = [job.error, ...job.nodes.map(({ error }) => error)];
  const remedy = errors.some((error) => error?.includes("does not use TLS")) ? plainHttpRemedy : "";
  const cause = printable(job.error ?? job.state);
  throw new CommandFailure(`cannot preheat ${job.subject}: ${cause}${remedy}`);
}

function progressOf({ nodes, state }: Job): string {
  if (state === "pending") return "waiting for other preheat jobs";
  if (nodes.length === 0) return "starting";
  const done = nodes.filter((node) => node.state !== "running").length;
  const bytes = nodes.reduce((sum, node) => sum + node.bytesDone, 0);
  const total = nodes.reduce((sum, node) => sum + node.bytesTotal, 0);
  return `${done} of ${nodes.length} nodes done, ${formatBytes(bytes)} of ${formatBytes(total)}`;
}

function printResult(terminal: Terminal, { nodes, pull, startup, state, subject }: Job): void {
  if (nodes.length === 0) return;
  const rows = nodes.map((node) => [
    node.node.slice(0, nodeIdColumns) || "-",
    node.name,
    node.zone || "-",
    formatBytes(node.bytesDone),
    node.error === null ? node.state : `${node.state}: ${node.error}`,
  ]);
  printTable(terminal, ["NODE", "NAME", "ZONE", "LOADED", "STATE"], rows);
  if (state !== "succeeded") return;
  const loaded = nodes.filter((node) => node.state === "succeeded").length;
  const what = `${pull ? "and pulled " : ""}${startup ? "the start of " : ""}${subject}`;
  terminal.out(`preheated ${what} on ${loaded} of ${nodes.length} nodes\n`);
}
