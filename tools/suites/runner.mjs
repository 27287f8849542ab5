// Runs test suites as child processes and adds up their results, for `.ci/run` and `npm run soak`.
// The files in this folder are JavaScript because CI starts them before anything is installed.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { childCpuSeconds } from "./cpu-time.mjs";

/**
 * @typedef {object} Job
 * @property {string} name
 * @property {readonly string[]} command Its output must end with "N passed, N failed, N skipped".
 * @property {Readonly<Record<string, string>>} [environment] Added to this process's environment.
 * @property {readonly string[]} [after] Earlier jobs that must end first, if they are part of the run.
 * @property {boolean} [isSetup] Prints no counts. If it fails, the jobs that wait for it are skipped.
 * @property {number} [slots] Counts as this many jobs, because it runs several processes at once.
 * @property {boolean} [alone] No other job runs at the same time.
 * @property {boolean} [mustFail] The command runs with a safeguard removed and must detect that.
 *
 * @typedef {{ passed: number, failed: number, skipped: number }} Counts
 * @typedef {Counts & { name: string, seconds: number, cpuSeconds: number, failures?: string[] }} Result
 *
 * @typedef {object} Options
 * @property {number} concurrency How many jobs run at the same time.
 * @property {AbortSignal} signal Stops the running jobs, and no more are started.
 * @property {(text: string) => void} write
 */

/** How long a stopped job may take to remove its containers, mounts and files. */
const stopGraceSeconds = 15;
/** Of the output of a job, only this many characters at the end are stored. */
const outputCharactersMax = 4_000_000;
/** The kernel adds the CPU time of a job to one total when the job exits. */
let countedCpuSeconds = childCpuSeconds();

/**
 * Runs a command next to a watchdog, which stops their process group once file descriptor 3 is closed.
 * The kernel closes it if the runner dies, so even SIGKILL leaves no suite running. SIGCONT is for
 * servers that a crash test has paused.
 */
const withWatchdog = `
(trap '' TERM; read _ <&3; kill -TERM 0; kill -CONT 0; sleep ${stopGraceSeconds}; kill -KILL 0) >/dev/null 2>&1 &
exec "$@" 2>&1 3<&-`;

/**
 * Starts the jobs in order, except that a job that waits for another lets later ones pass. Then prints
 * their durations and the total. Returns the exit code.
 *
 * @param {readonly Job[]} jobs
 * @param {Options} options
 * @returns {Promise<number>}
 */
export async function runJobs(jobs, options) {
  const { concurrency, signal, write } = options;
  const startMs = performance.now();
  /** @type {Result[]} */
  const results = [];
  const pending = new Set(jobs);
  /** @type {Map<Job, Promise<void>>} */
  const running = new Map();
  /** The jobs that have not ended, and the set-up jobs that have failed. */
  const blockers = new Set(jobs.map((job) => job.name));
  /** @type {(job: Job) => number} */
  const slotsOf = (job) => (job.alone ? concurrency : Math.min(job.slots ?? 1, concurrency));
  while (!signal.aborted) {
    const job = [...pending].find(({ after = [] }) => !after.some((name) => blockers.has(name)));
    const used = [...running.keys()].reduce((sum, each) => sum + slotsOf(each), 0);
    if (job === undefined || used + slotsOf(job) > concurrency) {
      if (running.size === 0) break;
      await Promise.race(running.values());
      continue;
    }
    pending.delete(job);
    const isLive = slotsOf(job) === concurrency || running.size + pending.size === 0;
    const done = runJob(job, isLive, options).then((result) => {
      results.push(result);
      running.delete(job);
      if (!job.isSetup || result.failed === 0) blockers.delete(job.name);
    });
    running.set(job, done);
  }
  await Promise.all(running.values());
  if (signal.aborted || pending.size > 0) {
    const name = signal.aborted ? "(interrupted)" : "(not started)";
    results.push({ name, seconds: 0, cpuSeconds: 0, passed: 0, failed: 1, skipped: pending.size });
  }
  write(renderSummary(results, secondsSince(startMs)));
  return results.some((result) => result.failed > 0) ? 1 : 0;
}

/**
 * The output of a job that has the terminal to itself is printed live, otherwise when the job ends.
 *
 * @param {Job} job
 * @param {boolean} isLive
 * @param {Options} options
 * @returns {Promise<Result>}
 */
async function runJob(job, isLive, { signal, write }) {
  const title = `${job.name}${job.mustFail ? " (must fail)" : ""}`;
  write(`=== ${title}: started: ${commandLine(job)}\n`);
  const startMs = performance.now();
  let output = "";
  const { exitCode, cpuSeconds } = await execute(job, signal, (text) => {
    output = (output + text).slice(-outputCharactersMax);
    if (isLive && !job.mustFail) write(text);
  });
  const seconds = secondsSince(startMs);
  const counts = judge(job, exitCode, output);
  // An expected failure is not printed, because it would look like a real one.
  const isShownNow = job.mustFail ? counts.failed > 0 : !isLive;
  if (isShownNow) write(`\n=== ${title}: output\n${output}`);
  const verdict = counts.failed > 0 ? "FAILED" : "ok";
  write(`=== ${title}: ${verdict} after ${seconds} s (exit code ${exitCode ?? "none"})\n\n`);
  const failures = counts.failed > 0 ? failureLines(output) : [];
  return { name: job.name, seconds, cpuSeconds, failures, ...counts };
}

/**
 * Returns the first lines that name a failure, each with its error, or else the end of the output.
 *
 * @param {string} output
 * @returns {string[]}
 */
function failureLines(output) {
  const named = [...new Set(output.match(/^ *(FAIL|not ok).*(\n {4}\S.*)?/gm))].slice(0, 4);
  const lines = named.length > 0 ? named : output.trimEnd().split("\n").slice(-4);
  return lines.map((line) => line.trim().replace(/\n +/, ": ").slice(0, 400));
}

/**
 * The exit code is null if a signal ended the command. Stops the processes it left running.
 *
 * @param {Job} job
 * @param {AbortSignal} signal
 * @param {(text: string) => void} onOutput
 * @returns {Promise<{ exitCode: number | null, cpuSeconds: number }>}
 */
async function execute({ command, environment }, signal, onOutput) {
  const child = spawn("sh", ["-c", withWatchdog, "sh", ...command], {
    detached: true,
    env: { ...process.env, ...environment },
    stdio: ["ignore", "pipe", "ignore", "pipe"],
  });
  const stop = () => child.stdio[3]?.destroy();
  child.stdout?.setEncoding("utf8").on("data", onOutput);
  let cpuSeconds = 0;
  child.on("exit", () => {
    cpuSeconds = childCpuSeconds() - countedCpuSeconds;
    countedCpuSeconds += cpuSeconds;
    stop();
  });
  signal.addEventListener("abort", stop);
  const [exitCode] = await once(child, "close");
  signal.removeEventListener("abort", stop);
  try {
    if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
  } catch (error) {
    // The watchdog has already killed the group.
    if (/** @type {NodeJS.ErrnoException} */ (error).code !== "ESRCH") throw error;
  }
  return { exitCode, cpuSeconds: Math.round(cpuSeconds) };
}

/**
 * @param {Job} job
 * @param {number | null} exitCode
 * @param {string} output
 * @returns {Counts}
 */
function judge(job, exitCode, output) {
  const line = [...output.matchAll(/^(\d+) passed, (\d+) failed, (\d+) skipped$/gm)].at(-1);
  const [passed = 0, failed = 0, skipped = 0] = line?.slice(1).map(Number) ?? [];
  if (job.mustFail) {
    const isDetected = exitCode === 1 && failed > 0;
    return { passed: isDetected ? 1 : 0, failed: isDetected ? 0 : 1, skipped: 0 };
  }
  // A suite that crashes, or that reports nothing, must not pass.
  const isBroken = exitCode !== 0 || (line === undefined && !job.isSetup);
  return { passed, failed: isBroken ? Math.max(failed, 1) : failed, skipped };
}

/**
 * @param {readonly Result[]} results
 * @param {number} seconds
 * @returns {string}
 */
function renderSummary(results, seconds) {
  const width = Math.max("suite".length, ...results.map(({ name }) => name.length));
  /** @type {(name: string, cells: readonly (string | number)[]) => string} */
  const row = (name, cells) =>
    name.padEnd(width) + cells.map((cell) => String(cell).padStart(9)).join("");
  /** @type {(kind: keyof Counts) => number} */
  const total = (kind) => results.reduce((sum, result) => sum + result[kind], 0);
  return [
    row("suite", ["seconds", "CPU s", "passed", "failed", "skipped"]),
    ...results
      .toSorted((a, b) => b.seconds - a.seconds)
      .map((each) =>
        row(each.name, [each.seconds, each.cpuSeconds, each.passed, each.failed, each.skipped]),
      ),
    "",
    // CI services often show only the end of a log.
    ...results.flatMap(({ failures = [], name }) => failures.map((line) => `${name}: ${line}`)),
    `finished in ${Math.floor(seconds / 60)} min ${seconds % 60} s`,
    `${total("passed")} passed, ${total("failed")} failed, ${total("skipped")} skipped\n`,
  ].join("\n");
}

/**
 * Returns what to type to run the job by itself.
 *
 * @param {Job} job
 * @returns {string}
 */
export function commandLine({ command, environment = {} }) {
  return [...Object.entries(environment).map((entry) => entry.join("=")), ...command].join(" ");
}

/** @type {(startMs: number) => number} */
const secondsSince = (startMs) => Math.round((performance.now() - startMs) / 1000);
