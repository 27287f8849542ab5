// Runs each client's checks over each way to connect, and counts the results.

import { existsSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { interruptions } from "../harness/command.ts";
import type { Bench, Check, Client, Need } from "./client.ts";
import { adviceFor, missingNeeds } from "./install.ts";
import { isOwnMachine } from "./own-machine.ts";
import { createImageSet } from "./registry/images.ts";
import type { RegistryUnderTest } from "./registry/registry-under-test.ts";
import type { Way } from "./registry/ways.ts";

export interface Score {
  passed: number;
  failed: number;
  skipped: number;
}

export interface SuiteOptions {
  readonly clients: readonly Client[];
  readonly ways: readonly Way[];
  /** If true, a check that cannot run fails instead of being skipped. */
  readonly require: boolean;
  /** Only the first client transfers the large image at its full size. */
  readonly short: boolean;
}

const shortRunLargeMB = 30;

interface Suite {
  readonly options: SuiteOptions;
  readonly score: Score;
  /** Aborted when the process receives a termination signal. */
  readonly signal: AbortSignal;
  /** The directory for all files of the run. */
  readonly folder: string;
}

export async function runSuite(options: SuiteOptions): Promise<Score> {
  const score: Score = { passed: 0, failed: 0, skipped: 0 };
  // podman names images after their directory, so the name must be in lower case.
  const folder = join(tmpdir(), `sampan-clients-${process.pid}`);
  await mkdir(folder);
  const interrupted = new AbortController();
  const { signal } = interrupted;
  for (const name of interruptions) process.on(name, () => interrupted.abort());
  try {
    const suite: Suite = { options, score, signal, folder };
    for (const way of options.ways) {
      if (signal.aborted) break;
      const why = whyNotWay(way);
      if (why === null) await runWay(way, suite);
      else skip(`${way.words}everything`, why, { score, require: options.require });
    }
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
  if (signal.aborted) {
    console.log("interrupted: the rest was not tried");
    score.failed += 1;
  }
  return score;
}

async function runWay(way: Way, suite: Suite): Promise<void> {
  const { options, score, signal } = suite;
  const failedBefore = score.failed;
  const folder = join(suite.folder, way.name);
  await mkdir(folder);
  const registry = await way.start(folder);
  try {
    for (const [index, client] of options.clients.entries()) {
      if (signal.aborted) break;
      if (!goes(client, way)) continue;
      const why = whyNot(client);
      const require = options.require && client.mayBeMissing !== true;
      if (why === null) await runClient(client, { registry, seed: index + 1, folder, way, suite });
      else skip(`${way.words}${client.name}`, why, { score, require });
    }
    if (score.failed > failedBefore && !signal.aborted) {
      console.log(`the end of the registry's log:\n${registry.logTail()}`);
    }
  } finally {
    await registry.stop();
    await rm(folder, { recursive: true, force: true });
  }
}

export function goes(client: Client, way: Way): boolean {
  const wanted = way.clients === null || way.clients.includes(client.name);
  return wanted && (client.onlyWay === undefined || client.onlyWay === way.name);
}

function whyNotWay(way: Way): string | null {
  if (way.onOwnMachine && !isOwnMachine()) return "needs root, unshare and ip";
  return notInstalled(way.needs);
}

function whyNot(client: Client): string | null {
  if (client.needsRoot && process.getuid?.() !== 0) return "needs root";
  if (client.changesEtc && !isOwnMachine()) return "needs root, unshare and ip";
  if (client.dataFolder !== undefined && !existsSync(client.dataFolder)) {
    return `needs ${client.dataFolder}`;
  }
  return notInstalled(client.needs);
}

function notInstalled(needs: readonly Need[]): string | null {
  const missing = missingNeeds(needs);
  if (missing.length === 0) return null;
  const commands = missing.map((need) => need.command).join(", ");
  return `${commands} not installed (${adviceFor(missing)})`;
}

function skip(what: string, why: string, { score, require }: Skipped): void {
  console.log(`${require ? "FAIL" : "skip"} ${what}: ${why}`);
  if (require) score.failed += 1;
  else score.skipped += 1;
}

interface Skipped {
  readonly score: Score;
  readonly require: boolean;
}

interface Run {
  readonly registry: RegistryUnderTest;
  readonly seed: number;
  readonly folder: string;
  readonly way: Way;
  readonly suite: Suite;
}

async function runClient(client: Client, given: Run): Promise<void> {
  const { registry, way } = given;
  const { options, score, signal } = given.suite;
  const folder = join(given.folder, client.name);
  await mkdir(folder);
  const ends = createEnds();
  ends.add(() => rm(folder, { recursive: true, force: true }));
  const isShortened = options.short && client !== options.clients[0];
  const largeMB = isShortened ? Math.min(way.largeMB, shortRunLargeMB) : way.largeMB;
  const images = createImageSet(given.seed, largeMB);
  const bench: Bench = { registry, images, folder, atEnd: ends.add, isShortRun: options.short };
  const subject = `${way.words}${client.name}`;
  let checks: readonly Check[] = [];
  const prepared = await timed(`${subject} is prepared`, async () => {
    checks = await client.prepare(bench);
  });
  if (!prepared) score.failed += 1;
  for (const check of checks) {
    if (signal.aborted) break;
    if (await timed(`${subject} ${check.name}`, check.run)) score.passed += 1;
    else score.failed += 1;
  }
  await ends.run();
}

/** Cleanups, which run in reverse order. */
interface Ends {
  add(end: () => Promise<void>): void;
  run(): Promise<void>;
}

export function createEnds(): Ends {
  const ends: (() => Promise<void>)[] = [];
  const runAll = async () => {
    for (let end = ends.pop(); end !== undefined; end = ends.pop()) {
      await end().catch((error: unknown) => console.log(`     ${words(error)}`));
    }
  };
  return { add: (end) => void ends.push(end), run: runAll };
}

/** Runs one check, prints its line and returns whether it passed. */
export async function timed(name: string, run: () => Promise<void>): Promise<boolean> {
  const start = performance.now();
  const failure = await run().then(
    () => null,
    (error: unknown) => words(error),
  );
  const seconds = ((performance.now() - start) / 1000).toFixed(1);
  console.log(`${failure === null ? "ok  " : "FAIL"} ${name} (${seconds} s)`);
  if (failure !== null) console.log(failure.replace(/^/gm, "     "));
  return failure === null;
}

function words(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
