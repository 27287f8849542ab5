// A watchdog that kills a hung agent. A container runtime falls back to the upstream registry if a
// connection is refused or reset, but waits minutes, or forever, on a stalled one. A timer cannot
// help if the whole process is stuck, so a separate process monitors heartbeats. It is a shell
// script, which needs little memory, or a second Node process in an image without a shell.
//
// An agent on an overloaded machine also misses heartbeats. Linux reports how long its main thread
// has waited for a CPU, and the watchdog allows more time if that explains the silence.

import { spawn } from "node:child_process";
import { type Env, errorMessage } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { untilAborted } from "../roles/life.ts";

export interface WatchdogOptions {
  /** The process to kill. */
  readonly pid: number;
  readonly heartbeatMs: number;
  /**
   * Heartbeat timeout in whole seconds. It must expire twice in a row, to tolerate a machine
   * resuming from suspend.
   */
  readonly silentSeconds: number;
  /** The file with the scheduler's statistics. Defaults to that of the process. */
  readonly schedstat?: string;
}

export const watchdogDefaults = { heartbeatMs: 2_000, silentSeconds: 5 } as const;

/** The exit code of the shell script if `timeout` or `head` is missing or fails. */
const unusableCode = 3;
const killMessage =
  "sampan: killing the hung agent; container runtimes will use the upstream registry";

/** The agent is killed after this many timeouts in a row, even if it was waiting for a CPU. */
const starvedTimeoutsMax = 12;
/** An agent is starved if it waits this long for a CPU in each second. */
const starvedNs = 500_000_000;

// `timeout` exits with 124, or 143 in BusyBox. End of input means that the agent has exited.
const shellScript = `
silent=0 waited=0
while [ "$silent" -lt ${starvedTimeoutsMax} ]; do
  beat=$(timeout "$2" head -c 1)
  case $? in
    0) [ -n "$beat" ] || exit 0; silent=0; continue ;;
    124|143) silent=$((silent + 1)) ;;
    *) exit ${unusableCode} ;;
  esac
  before=$waited
  read -r _ waited _ 2>/dev/null <"$3"
  [ "$silent" -ge 2 ] && [ $((waited - before)) -lt $(($2 * ${starvedNs})) ] && break
done
echo "${killMessage} (no heartbeat for $((silent * $2)) s)" >&2
kill -KILL "$1"
`;

const nodeScript = `
const [pid, seconds] = process.argv.slice(1).map(Number);
let silent = 0;
let waited = 0;
const timer = setInterval(() => {
  const before = waited;
  try {
    waited = Number(fs.readFileSync(process.argv[3], "utf8").split(" ")[1]);
  } catch {}
  const isStarved = waited - before >= seconds * ${starvedNs};
  if (++silent < (isStarved ? ${starvedTimeoutsMax} : 2)) return;
  console.error("${killMessage} (no heartbeat for %d s)", silent * seconds);
  process.kill(pid, "SIGKILL");
  process.exit(0);
}, seconds * 1000);
process.stdin.on("end", () => process.exit(0));
process.stdin.on("data", () => {
  silent = 0;
  timer.refresh();
});
`;

/** Runs until the signal is aborted. If no watchdog can start, or it exits, logs one warning. */
export async function runWatchdog(
  env: Env,
  { heartbeatMs, pid, silentSeconds, schedstat = `/proc/${pid}/schedstat` }: WatchdogOptions,
  signal: AbortSignal,
): Promise<void> {
  const args = [String(pid), String(silentSeconds), schedstat];
  const shell = { command: "sh", args: ["-c", shellScript, "sh", ...args], heartbeatMs };
  let exit = await runMonitor(env, shell, signal);
  if (exit?.isUnusable) {
    const node = { command: process.execPath, args: ["-e", nodeScript, ...args], heartbeatMs };
    exit = await runMonitor(env, node, signal);
  }
  if (exit !== null) {
    env.log.warn("the watchdog is not running; this agent will not be killed if it hangs", {
      reason: exit.reason,
    });
  }
  await untilAborted(signal);
}

interface Monitor {
  readonly command: string;
  readonly args: readonly string[];
  readonly heartbeatMs: number;
}

interface MonitorExit {
  readonly reason: string;
  /** True if the program, or one that it needs, could not run. */
  readonly isUnusable: boolean;
}

/** Starts the process and sends heartbeats until it exits. Returns null if the signal is aborted. */
async function runMonitor(
  env: Env,
  { args, command, heartbeatMs }: Monitor,
  signal: AbortSignal,
): Promise<MonitorExit | null> {
  const child = spawn(command, args, {
    // In its own session, stop signals from a terminal do not reach it.
    detached: true,
    stdio: ["pipe", "ignore", "inherit"],
    // The agent's preloaded modules and inspector port are not for the watchdog.
    env: { ...process.env, NODE_OPTIONS: "" },
  });
  const gone = new AbortController();
  let exit: MonitorExit | null = null;
  const leave = (reason: string, isUnusable: boolean): void => {
    exit ??= { reason, isUnusable };
    gone.abort();
  };
  child.on("error", (error) => leave(errorMessage(error), true));
  child.on("close", (code) => leave("the watchdog exited", code === unusableCode));
  child.stdin.on("error", () => undefined);
  child.unref();
  const run = () => void child.stdin.write(".");
  const over = AbortSignal.any([signal, gone.signal]);
  await runPeriodically(env.clock, { intervalMs: heartbeatMs, run }, over);
  child.stdin.end();
  return signal.aborted ? null : exit;
}
