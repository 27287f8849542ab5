// Runs batches of test files, each batch in one process, and prints a line for each file when it ends.
//
// `node --test` is not used because it runs either each file in its own process or all files in one,
// and it does not report which file a result belongs to when a shared helper declares the test.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { root } from "../tree.ts";
import { decodeLine, type Message } from "./reporter.ts";
import { compiledPath, withSourcePositions } from "./source-positions.ts";
import { openWarningLog, type WarningLog } from "./warnings.ts";

export interface FileResult {
  readonly file: string;
  passed: number;
  failed: number;
  /** The reason for each skipped test. */
  readonly skips: string[];
}

export interface TestRunOptions {
  readonly concurrency: number;
  /** A file in which no test ends for this long is killed and counts as failed. */
  readonly timeoutMs: number;
  readonly environment: NodeJS.ProcessEnv;
  /** Stops the running files, and no more are started. */
  readonly signal: AbortSignal;
  /** Without this, the output of a file that passes is hidden, because many provoke errors. */
  readonly verbose?: boolean;
  /** A file fails if it, or a Node program that it starts, gets a deprecation warning. */
  readonly failsOnDeprecation?: boolean;
  write(text: string): void;
}

interface RunningFile extends FileResult {
  readonly startMs: number;
  output: string;
  /** Null until the file's tests have ended. */
  cpuSeconds: number | null;
}

const nodeArguments = [
  // Most objects in a test die young, and a larger young generation is collected less often.
  "--min-semi-space-size=16",
  // Every core is busy, so GC threads only add overhead, and the next file needs the same code.
  "--single-threaded-gc",
  "--initial-old-space-size=256",
  "--no-flush-bytecode",
  `--require=${join(root, "tools", "test-runner", "cheap-hashes.cjs")}`,
  `--test-reporter=${join(import.meta.dirname, "reporter.js")}`,
  join(import.meta.dirname, "test-process.js"),
];
/** How long to wait for the rest of a process's output, which a child that it left may hold open. */
const outputGraceMs = 5_000;

/** Starts the batches in the given order. */
export async function runTestFiles(
  batches: readonly (readonly string[])[],
  options: TestRunOptions,
): Promise<FileResult[]> {
  const results: FileResult[] = [];
  const queue = batches.values();
  const work = async (): Promise<void> => {
    for (let files of queue) {
      while (files.length > 0 && !options.signal.aborted) {
        const ended = await runProcess(files, options);
        results.push(...ended);
        files = files.slice(ended.length);
      }
    }
  };
  await Promise.all(Array.from({ length: options.concurrency }, work));
  return results;
}

/** Returns the results of the files that the process started, which is at least the first. */
async function runProcess(
  files: readonly string[],
  options: TestRunOptions,
): Promise<FileResult[]> {
  const { environment, signal, timeoutMs } = options;
  const command = [process.execPath, ...nodeArguments, ...files.map(compiledPath)];
  const warnings = options.failsOnDeprecation === true ? openWarningLog() : null;
  // With one pipe for both streams, a file's errors arrive before the message that it has ended.
  const child = spawn("sh", ["-c", 'exec "$@" 2>&1', "sh", ...command], {
    cwd: root,
    env: { ...environment, ...warnings?.environment },
    stdio: ["ignore", "pipe", "ignore"],
  });
  const results: FileResult[] = [];
  let current = startFile(files[0] ?? "");
  let error: string | null = null;
  let timer = setTimeout(() => {
    error = `timed out after ${timeoutMs / 1000} s`;
    child.kill("SIGKILL");
  }, timeoutMs);

  createInterface({ input: child.stdout }).on("line", (line) => {
    const { text, message } = decodeLine(line);
    current.output += text;
    if (message === null) return;
    record(current, message);
    timer.refresh();
    if (message.type !== "end" || message.isLast) return;
    results.push(endFile(current, null, warnings, options));
    current = startFile(files[results.length] ?? "");
  });
  child.on("exit", (code, exitSignal) => {
    if (exitSignal !== null) error ??= `ended by ${exitSignal}`;
    else if (code !== 0) error = `ended with exit code ${code}`;
    clearTimeout(timer);
    timer = setTimeout(() => child.stdout.destroy(), outputGraceMs);
  });
  const stop = () => child.kill("SIGTERM");
  signal.addEventListener("abort", stop);
  await once(child, "close");
  signal.removeEventListener("abort", stop);
  clearTimeout(timer);

  const last = endFile(current, error, warnings, options);
  warnings?.remove();
  if (last.failed > 0 && results.length > 0 && !signal.aborted) {
    options.write(`     its process had run the files from ${files[0]}; compare with --isolate\n`);
  }
  return [...results, last];
}

function startFile(file: string): RunningFile {
  const startMs = performance.now();
  return { file, passed: 0, failed: 0, skips: [], startMs, output: "", cpuSeconds: null };
}

function record(running: RunningFile, message: Message): void {
  if (message.type === "pass") running.passed += 1;
  else if (message.type === "end") running.cpuSeconds = message.cpuSeconds;
  else if (message.type === "skip") {
    running.skips.push(message.reason);
    running.output += `skip ${running.file}: ${message.name} (${message.reason})\n`;
  } else {
    running.failed += 1;
    const error = message.error.replace(/^/gm, "    ");
    running.output += `\nFAIL ${running.file}: ${message.name}\n${error}\n\n`;
  }
}

/** `processError` describes how the process ended, if it failed during this file. */
function endFile(
  { startMs, output, cpuSeconds, ...result }: RunningFile,
  processError: string | null,
  warnings: WarningLog | null,
  { verbose, write }: TestRunOptions,
): FileResult {
  const { file, passed, failed, skips } = result;
  const summary = [`${passed} passed`];
  if (failed > 0) summary.push(`${failed} failed`);
  if (skips.length > 0) summary.push(`${skips.length} skipped`);
  let error = processError;
  if (cpuSeconds === null) error ??= "exited before its tests ended";
  if (passed + skips.length === 0) error ??= "has no tests";
  const warned = warnings?.take();
  if (warned?.hasDeprecation) error ??= "caused a deprecation warning";
  if (failed === 0 && error !== null) {
    result.failed = 1;
    summary.push(error);
  }
  if (result.failed > 0 || verbose === true)
    write(withSourcePositions(output + (warned?.text ?? "")));
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  const cpu = cpuSeconds === null ? "" : ` (CPU ${cpuSeconds.toFixed(1)} s)`;
  const verdict = result.failed > 0 ? "FAIL" : "ok  ";
  write(`${verdict} ${file}  ${summary.join(", ")}  ${seconds} s${cpu}\n`);
  return result;
}
