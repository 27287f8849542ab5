// Runs test files, each in a process of its own, and prints a line for each file when it ends.
//
// `node --test` is not used because it does not say which file a result belongs to when a shared
// helper declares the test, so concurrent files would be blamed for each other's failures.

import { spawn } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { withSourcePositions } from "./source-positions.ts";
import { root } from "./tree.ts";

export interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

export interface TestRunOptions {
  readonly concurrency: number;
  /** A file that takes longer is killed and counts as failed. */
  readonly timeoutMs: number;
  /** The Node that runs the files. The default is that of this process. */
  readonly node?: string;
  readonly environment: NodeJS.ProcessEnv;
  /** Stops the running files, and no more are started. */
  readonly signal: AbortSignal;
  /** Without this, a file that passes shows only its skipped tests, because many provoke errors. */
  readonly verbose?: boolean;
  write(text: string): void;
}

const nodeOptions = [
  "--conditions=source",
  `--import=${pathToFileURL(join(root, "tools", "use-compiled.mjs"))}`,
  `--import=${pathToFileURL(join(root, "tools", "test-setup.mjs"))}`,
  // Most objects in a test die young, and a larger young generation is collected less often.
  "--min-semi-space-size=16",
  `--test-reporter=${join(root, "tools", "test-reporter.mjs")}`,
];
const countsLine = /counts: (\{"passed":.*\})\n/;
/** How long to wait for the rest of a file's output, which a process it left behind may hold open. */
const outputGraceMs = 5_000;

/** Starts the files in the given order and returns the sum of their counts. */
export async function runTestFiles(
  files: readonly string[],
  options: TestRunOptions,
): Promise<Counts> {
  const total: Counts = { passed: 0, failed: 0, skipped: 0 };
  const queue = files.values();
  const work = async (): Promise<void> => {
    for (const file of queue) {
      if (options.signal.aborted) return;
      const counts = await runTestFile(file, options);
      total.passed += counts.passed;
      total.failed += counts.failed;
      total.skipped += counts.skipped;
    }
  };
  await Promise.all(Array.from({ length: options.concurrency }, work));
  return total;
}

async function runTestFile(file: string, options: TestRunOptions): Promise<Counts> {
  const startMs = performance.now();
  const { output, error } = await execute(file, options);
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  const reported = countsLine.exec(output)?.[1];
  const counts: Counts =
    reported === undefined ? { passed: 0, failed: 0, skipped: 0 } : JSON.parse(reported);
  const summary = [`${counts.passed} passed`];
  if (counts.failed > 0) summary.push(`${counts.failed} failed`);
  if (counts.skipped > 0) summary.push(`${counts.skipped} skipped`);
  // No test failed, but the file did not load, crashed or hung.
  if (counts.failed === 0 && (error !== null || reported === undefined)) {
    counts.failed = 1;
    summary.push(error ?? "reported no results");
  }
  const verdict = counts.failed > 0 ? "FAIL" : "ok  ";
  if (counts.failed > 0 || options.verbose === true) {
    options.write(withSourcePositions(output.replace(countsLine, "")));
  } else options.write(output.match(/^skip .*\n/gm)?.join("") ?? "");
  options.write(`${verdict} ${file}  ${summary.join(", ")}  ${seconds} s\n`);
  return counts;
}

/** `error` describes how the process ended, or is null if it exited with 0. */
function execute(
  file: string,
  { node = process.execPath, environment, signal, timeoutMs }: TestRunOptions,
): Promise<{ output: string; error: string | null }> {
  const child = spawn(node, [...nodeOptions, file], {
    cwd: root,
    env: environment,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const streams = [child.stdout, child.stderr];
  let output = "";
  for (const stream of streams) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
    });
  }
  let error: string | null = null;
  let timer = setTimeout(() => {
    error = `timed out after ${timeoutMs / 1000} s`;
    child.kill("SIGKILL");
  }, timeoutMs);
  const stop = () => child.kill("SIGTERM");
  signal.addEventListener("abort", stop);
  child.on("exit", (code, exitSignal) => {
    if (exitSignal !== null) error ??= `ended by ${exitSignal}`;
    else if (code !== 0) error = `ended with exit code ${code}`;
    clearTimeout(timer);
    timer = setTimeout(() => streams.map((stream) => stream.destroy()), outputGraceMs);
  });
  return new Promise((resolve, reject) => {
    child.on("error", reject).on("close", () => {
      clearTimeout(timer);
      signal.removeEventListener("abort", stop);
      resolve({ output, error });
    });
  });
}
