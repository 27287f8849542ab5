// Runs the command line in the real process: streams, prompts and signals. bin/sampan.cjs loads
// this file, also for bin/dfget.cjs.

import { setMaxListeners } from "node:events";
import { basename } from "node:path";
import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { collectAtExit } from "@sampan/env/garbage";
import { keepNextTickFast } from "@sampan/env/next-tick";
import { decodeText } from "@sampan/env/parse";
import { cloneDirectory } from "./clone.ts";
import { runSampan } from "./entry-point.ts";
import { CommandFailure } from "./failure.ts";
import { readAll } from "./input.ts";
import { detectProgram } from "./program-name.ts";
import { releaseMemory } from "./release-memory.ts";
import { inputBytesMax, type Terminal } from "./terminal.ts";

/** Under npm, Ctrl-C arrives twice: from the terminal and from the parent. Both count as one. */
const sameSignalMs = 1000;
/** How often to check that the npm process that started the server is still running. */
const parentWatchMs = 250;

/**
 * Standard input is read once and shared, because it may hold several secrets on separate lines.
 */
let input: Promise<string> | null = null;

process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  // The reader closed the pipe, as in `sampan project list | head`.
  if (error.code === "EPIPE") process.exit(0);
  throw error;
});
// Hide join tokens: every user of the machine can read a process's arguments while it runs.
const words = process.argv.slice(2);
const shown = words.map((word) => word.replace(/join_.+/, "join_…"));
if (shown.join() !== words.join()) process.title = ["sampan", ...shown].join(" ");
const isDfget = basename(process.argv[1] ?? "") === "dfget.cjs";
// A download's URL, headers and storage keys may all be secret.
if (isDfget || words[0] === "get") process.title = isDfget ? "dfget" : "sampan get";

keepNextTickFast();
collectAtExit();
void runAndExit();

async function runAndExit(): Promise<void> {
  const run = isDfget ? (await import("./get/get.ts")).dfgetMain : runSampan;
  const code = await run(words, createTerminal());
  // Flush before exiting: a pipe buffers only 64 KiB until its reader catches up.
  await Promise.all([process.stdout, process.stderr].map(written));
  // Do not wait for idle workers and keepalive connections.
  process.exit(code);
}

function written(stream: NodeJS.WriteStream): Promise<void> {
  return new Promise((resolve) => stream.write("", () => resolve()));
}

function createTerminal(): Terminal {
  return {
    environment: process.env,
    get program() {
      return detectProgram({
        script: process.argv[1] ?? "sampan",
        workingDirectory: workingDirectory(),
        environment: process.env,
        clone: cloneDirectory(),
      });
    },
    out: (text) => void process.stdout.write(text),
    outBytes: (bytes) => void process.stdout.write(bytes),
    flush: () => written(process.stdout),
    err: (text) => void process.stderr.write(text),
    readInput,
    ask,
    outputIsTerminal: process.stdout.isTTY === true,
    logStream: null,
    logIsRead: process.stderr.isTTY,
    errorColumns: () => (process.stderr.isTTY ? process.stderr.columns : null),
    stopSignal,
    releaseMemory,
    onCrash(report) {
      process.on("uncaughtException", (error) => {
        report(error);
        process.exit(1);
      });
    },
  };
}

/** A server must also start from a directory that has been deleted. */
function workingDirectory(): string {
  try {
    return process.cwd();
  } catch {
    return "/";
  }
}

function readInput(bytesMax = inputBytesMax): Promise<string> {
  input ??= readStandardInput(bytesMax);
  return input;
}

async function readStandardInput(bytesMax: number): Promise<string> {
  const text = decodeText(await readAll(process.stdin, "standard input", bytesMax));
  if (!text.ok) throw new CommandFailure(`standard input ${text.error}`, 2);
  return text.value;
}

async function ask(question: string, kind: "text" | "secret"): Promise<string | null> {
  const { stdin, stderr } = process;
  if (!stdin.isTTY || !stderr.isTTY) return null;
  // readline echoes the input to its output, so a secret gets an output that discards it.
  const output = kind === "text" ? stderr : new Writable({ write: (_chunk, _, done) => done() });
  const lines = createInterface({ input: stdin, output, terminal: true });
  // Prompt only after readline has turned off the terminal's own echo.
  stderr.write(question);
  // Ctrl-C and Ctrl-D cancel the command.
  const leave = () => {
    stderr.write("\n");
    process.exit(130);
  };
  lines.once("SIGINT", leave).once("close", leave);
  try {
    return await new Promise<string>((resolve) => lines.once("line", resolve));
  } finally {
    lines.off("close", leave).close();
    if (kind === "secret") stderr.write("\n");
  }
}

function stopSignal(onHangUp: (() => void) | null = null): AbortSignal {
  const stopping = new AbortController();
  // Every task of a server listens to this signal.
  setMaxListeners(0, stopping.signal);
  let firstAt = Number.NaN;
  for (const [name, number] of [
    ["SIGHUP", 1],
    ["SIGINT", 2],
    ["SIGTERM", 15],
  ] as const) {
    process.on(name, () => {
      if (name === "SIGHUP" && onHangUp !== null) return onHangUp();
      const now = performance.now();
      if (!stopping.signal.aborted) firstAt = now;
      else if (now - firstAt > sameSignalMs) process.exit(128 + number);
      stopping.abort(name);
    });
  }
  stopWithNpm(() => stopping.abort("npm ended"));
  // A child of `kv cluster up` (host/kv-cluster.ts) stops when its parent exits.
  if (process.connected) process.once("disconnect", () => stopping.abort("its parent ended"));
  return stopping.signal;
}

/** Calls `stop` when the parent npm or npx exits, because they do not forward fatal signals. */
function stopWithNpm(stop: () => void): void {
  if (process.env["npm_lifecycle_event"] === undefined) return;
  const parent = process.ppid;
  const watch = setInterval(() => {
    if (process.ppid === parent) return;
    clearInterval(watch);
    stop();
  }, parentWatchMs);
  watch.unref();
}
