// Starts every process of the tests and benchmarks: commands that run to their end, and daemons.

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { accessSync, closeSync, constants, openSync, readFileSync } from "node:fs";
import { delimiter, resolve } from "node:path";
import type { Readable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { type Probe, type WaitOptions, waitFor } from "./wait.ts";

export interface CommandOptions {
  /** Added to this process's environment. An undefined value removes the variable. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** If false, the program gets only `environment`. */
  readonly inheritEnvironment?: boolean;
  readonly directory?: string | undefined;
  readonly user?: { readonly uid: number; readonly gid: number } | undefined;
  readonly input?: string;
  /** The process gets SIGKILL after this time. `launch` and `startDaemon` have no default. */
  readonly timeoutMs?: number;
}

export interface LaunchOptions extends CommandOptions {
  /** Output is appended to this file instead of being collected. */
  readonly logFile?: string;
  /** A pipe stays open until the caller closes it or this process ends. */
  readonly stdin?: "pipe" | "inherit";
  readonly stdout?: "inherit" | "ignore";
  readonly stderr?: "inherit" | "ignore";
  /** Opens a message channel to a Node program. */
  readonly ipc?: boolean;
  /** Starts a new process group, which the terminal's Ctrl-C does not reach. */
  readonly detached?: boolean;
  /** The signal that the program gets when this process is interrupted, which then keeps running. */
  readonly onInterrupt?: NodeJS.Signals | "forward";
}

export interface CommandResult {
  /** Null if a signal ended the process. */
  readonly code: number | null;
  readonly signal?: NodeJS.Signals;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Child {
  readonly process: ChildProcess;
  /** Resolves when the process has exited and its output has ended. Rejects if it cannot start. */
  readonly ended: Promise<CommandResult>;
  isRunning(): boolean;
  /** Returns standard output and standard error so far, or the content of the log file. */
  output(): string;
  /** Resolves to the standard output. Throws with the end of the output unless the exit code is 0. */
  succeeded(): Promise<string>;
  /** Like `waitFor`, but also throws if the process ends first. Errors show the end of the output. */
  waitFor<T>(what: string, probe: Probe<T>, options?: WaitOptions<T>): Promise<T>;
  /** Waits until the probe succeeds. If it never does, stops the process and throws. */
  ready(probe: Probe<unknown>, options?: WaitOptions): Promise<void>;
  /** Resolves to the next message on the channel. Throws if the process ends first. */
  nextMessage<T>(): Promise<T>;
  /** Sends a signal, by default SIGKILL. Resolves when the process has exited. */
  kill(signal?: NodeJS.Signals): Promise<void>;
  /** Sends SIGTERM, then SIGKILL after a grace period. Resolves when the process has exited. */
  stop(): Promise<void>;
}

export interface Daemon extends Child {
  readonly logFile: string;
}

export const interruptions = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
// Each running child has a listener for them.
process.setMaxListeners(0);

/** Only there to end a command that hangs, so it is generous enough for a busy machine. */
const timeoutMsDefault = 1_200_000;
/** Earlier output is dropped. */
const outputCharsMax = 4 * 1024 * 1024;
/** A synchronous command that prints more is killed. */
const syncOutputBytesMax = 1 << 30;
const shownCharsMax = 2_000;
const stopGraceMs = 10_000;

export function launch(
  command: string,
  args: readonly string[],
  options: LaunchOptions = {},
): Child {
  const { logFile, onInterrupt } = options;
  const name = describe(command, args);
  const child = spawnChild(command, args, options);
  const stdout = collect(child.stdout);
  const stderr = collect(child.stderr);
  const both = collect(child.stdout, child.stderr);
  const output = () => (logFile === undefined ? both() : readFileSync(logFile, "utf8"));
  const isRunning = () => child.exitCode === null && child.signalCode === null;

  const interrupt = (signal: NodeJS.Signals) =>
    void child.kill(onInterrupt === "forward" ? signal : onInterrupt);
  if (onInterrupt !== undefined) for (const signal of interruptions) process.on(signal, interrupt);
  const timer = options.timeoutMs && setTimeout(() => child.kill("SIGKILL"), options.timeoutMs);
  const ended = once(child, "close")
    .then(([code, signal]) => ({
      code,
      ...(signal && { signal }),
      stdout: stdout(),
      stderr: stderr(),
    }))
    .finally(() => {
      clearTimeout(timer);
      for (const signal of interruptions) process.off(signal, interrupt);
    });
  const gone = new AbortController();
  const ending = ended.then(describeEnd, (error: Error) => `did not start (${error.message})`);
  void ending.then(() => gone.abort());

  const failWait = async (what: string, cause: Error): Promise<never> => {
    const problem = gone.signal.aborted
      ? `${name} ${await ending} during the wait for ${what}`
      : cause.message;
    throw new Error(`${problem}\n${output().slice(-shownCharsMax)}`.trim(), { cause });
  };
  const waitWhileRunning: Child["waitFor"] = (what, probe, waiting) =>
    waitFor(what, probe, { ...waiting, signal: gone.signal }).catch((cause) =>
      failWait(what, cause),
    );
  const kill = async (signal: NodeJS.Signals = "SIGKILL") => {
    if (child.pid === undefined || !isRunning()) return;
    child.kill(signal);
    await once(child, "exit");
  };
  const stop = async () => {
    const late = setTimeout(() => child.kill("SIGKILL"), stopGraceMs);
    await kill("SIGTERM");
    clearTimeout(late);
  };
  return {
    process: child,
    ended,
    isRunning,
    output,
    succeeded: async () => {
      if ((await ended).code === 0) return stdout();
      throw new Error(`${name} ${await ending}: ${output().trim().slice(-shownCharsMax)}`);
    },
    waitFor: waitWhileRunning,
    ready: async (probe, waiting) => {
      await waitWhileRunning(`${name} to be ready`, probe, waiting).catch(async (error) => {
        await stop();
        throw error;
      });
    },
    nextMessage: () =>
      once(child, "message", { signal: gone.signal }).then(
        ([message]) => message,
        (cause) => failWait("a message", cause),
      ),
    kill,
    stop,
  };
}

export function startDaemon(
  command: string,
  args: readonly string[],
  options: LaunchOptions & { readonly logFile: string },
): Daemon {
  return { ...launch(command, args, options), logFile: options.logFile };
}

/** Returns the command's standard output. On failure, throws with the end of its output. */
export async function run(
  command: string,
  args: readonly string[],
  options: LaunchOptions = {},
): Promise<string> {
  return stdoutOf(describe(command, args), await tryRun(command, args, options));
}

/** An interruption kills the command, so that the caller fails and cleans up. */
export async function tryRun(
  command: string,
  args: readonly string[],
  options: LaunchOptions = {},
): Promise<CommandResult> {
  const defaults = { input: "", timeoutMs: timeoutMsDefault, onInterrupt: "SIGKILL" } as const;
  return await launch(command, args, { ...defaults, ...options }).ended;
}

export function runSync(
  command: string,
  args: readonly string[],
  options: CommandOptions = {},
): string {
  return stdoutOf(describe(command, args), tryRunSync(command, args, options));
}

/** If the command cannot start, the code is null and `stderr` has the cause. */
export function tryRunSync(
  command: string,
  args: readonly string[],
  options: CommandOptions = {},
): CommandResult {
  const { status, signal, stdout, stderr, error } = spawnSync(command, args, {
    ...contextOf(options),
    input: options.input,
    timeout: options.timeoutMs ?? timeoutMsDefault,
    killSignal: "SIGKILL",
    maxBuffer: syncOutputBytesMax,
    encoding: "utf8",
  });
  return {
    code: status,
    ...(signal && { signal }),
    stdout: stdout ?? "",
    stderr: stderr || (error?.message ?? ""),
  };
}

/** Asserts that the command fails with output that matches `says`. */
export async function expectRefusal(
  command: string,
  args: readonly string[],
  options: CommandOptions & { readonly says: RegExp },
): Promise<void> {
  const result = await tryRun(command, args, options);
  const said = `${result.stdout}${result.stderr}`;
  if (result.code === 0)
    throw new Error(`${describe(command, args)} succeeded, but should have failed`);
  if (!options.says.test(said)) {
    throw new Error(
      `the command failed, but its output does not match ${options.says}: ${outputTail(result)}`,
    );
  }
}

/** Accepts an absolute path, or a name that is looked up as `run` does. */
export function isInstalled(command: string): boolean {
  return findCommand(command) !== null;
}

/** Returns the command's absolute path, or null if it is not installed. */
export function findCommand(command: string): string | null {
  const paths = commandFolders().map((folder) => resolve(folder, command));
  return paths.find(isExecutable) ?? null;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Daemons are in sbin directories, which an ordinary user's PATH omits. */
function commandFolders(): string[] {
  return [...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin", "/sbin"];
}

function spawnChild(
  command: string,
  args: readonly string[],
  options: LaunchOptions,
): ChildProcess {
  const sink = options.logFile === undefined ? "pipe" : openSync(options.logFile, "a");
  const { input, stdout = sink, stderr = sink } = options;
  const stdin = options.stdin ?? (input === undefined ? "ignore" : "pipe");
  const child = spawn(command, args, {
    ...contextOf(options),
    stdio: options.ipc ? [stdin, stdout, stderr, "ipc"] : [stdin, stdout, stderr],
    serialization: "advanced",
    detached: options.detached,
  });
  if (sink !== "pipe") closeSync(sink);
  // A program may exit without reading its input.
  child.stdin?.on("error", () => {});
  if (options.stdin === undefined) child.stdin?.end(input);
  return child;
}

function contextOf(options: CommandOptions): { cwd: string | undefined; env: NodeJS.ProcessEnv } {
  const { directory, environment, inheritEnvironment = true, user } = options;
  const inherited = inheritEnvironment && {
    ...process.env,
    PATH: commandFolders().join(delimiter),
  };
  return { cwd: directory, env: { ...inherited, ...environment }, ...user };
}

function collect(...streams: readonly (Readable | null)[]): () => string {
  let text = "";
  for (const stream of streams) {
    const decoder = new StringDecoder();
    stream?.on("data", (chunk: Buffer) => {
      text += decoder.write(chunk);
      if (text.length > 2 * outputCharsMax) text = text.slice(-outputCharsMax);
    });
  }
  return () => text.slice(-outputCharsMax);
}

function stdoutOf(name: string, result: CommandResult): string {
  if (result.code === 0) return result.stdout;
  throw new Error(`${name} ${describeEnd(result)}: ${outputTail(result)}`);
}

function describe(command: string, args: readonly string[]): string {
  return [command, ...args.slice(0, 2)].join(" ");
}

function describeEnd({ code, signal }: CommandResult): string {
  return `exited with ${signal ?? code}`;
}

function outputTail(result: CommandResult): string {
  const text = result.stderr.trim() || result.stdout.trim();
  return text.slice(-shownCharsMax);
}
