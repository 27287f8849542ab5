// Crash rounds against registries on a shared store. Clients push with retries while one process
// is killed or paused. All pushes must finish soon after it returns, and every acknowledged write
// must exist.

import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage, type Random } from "@sampan/env";
import { createSimulatedRandom } from "@sampan/env/simulated";
import type { Snapshot } from "@sampan/kv/txn";
import { waitFor } from "../../harness/wait.ts";
import type { PlainOptions } from "../command-line.ts";
import { inTime } from "../kv/series.ts";
import type { Client } from "./client.ts";
import { findingsIn } from "./events.ts";
import { Ledger } from "./ledger.ts";
import { startPushers } from "./pushers.ts";
import type { PusherCounts } from "./requests.ts";
import { verify } from "./verify.ts";

/** The processes under test: registries, and the servers that hold their data. */
export interface Deployment {
  /** The longest pause between two operations of a client. */
  readonly pauseMsMax: number;
  connect(): Client;
  drawFault(random: Random, seed: number): DrawnFault;
  /** Stops the registries gracefully and returns their exit codes. */
  stopRegistries(): Promise<readonly (number | null)[]>;
  /** Reads the metadata store directly. */
  withSnapshot<Value>(read: (snapshot: Snapshot) => Promise<Value>): Promise<Value>;
}

export interface DrawnFault {
  readonly victim: string;
  /** The delay from the first acknowledgement. */
  readonly atMs: number;
  /** Resolves with a description once all processes are ready again. */
  inject(): Promise<string>;
}

export interface RegistryRoundReport {
  readonly round: number;
  readonly seed: number;
  /** Describes the victim and the fault. */
  readonly fault: string;
  /** The time from the fault until all processes were up again. */
  readonly backMs: number;
  /** The number of pushes whose manifest was acknowledged. */
  readonly images: number;
  readonly pushed: PusherCounts;
  /** The longest wait of a client, including retries. */
  readonly longestMs: number;
  /** Empty when the round passed. */
  readonly failures: readonly string[];
}

/** New pushes start for up to this long after all processes are back. */
const afterMsMax = 1_000;
/** A client that retries must succeed within this time. */
export const retryTimeoutMs = 30_000;
/** On an idle registry, the sequencer has appended every event to the log after this time. */
const sequencingMs = 1_000;
const pollMs = 10;

/** Stops at the first round that fails. Returns the number of rounds that passed. */
export async function runDeploymentRounds(
  deployment: Deployment,
  options: Pick<PlainOptions, "rounds" | "seed">,
  report: (round: RegistryRoundReport) => void,
): Promise<number> {
  const ledger = new Ledger();
  for (let round = 1; round <= options.rounds; round += 1) {
    const isLast = round === options.rounds;
    const seed = options.seed + round - 1;
    const done = await runRound(deployment, ledger, { round, seed, isLast });
    report(done);
    if (done.failures.length > 0) return round - 1;
  }
  return options.rounds;
}

interface Round {
  readonly round: number;
  readonly seed: number;
  readonly isLast: boolean;
}

async function runRound(
  deployment: Deployment,
  ledger: Ledger,
  { round, seed, isLast }: Round,
): Promise<RegistryRoundReport> {
  const random = createSimulatedRandom(seed, "round");
  const drawn = deployment.drawFault(random, seed);
  const pushed = { requests: 0, acknowledged: 0, busy: 0 };
  const retries = { isOver: false, untilMs: Number.POSITIVE_INFINITY, longestMs: 0 };
  const failures: string[] = [];
  let fault = drawn.victim;
  let backMs = 0;
  const changesBefore = ledger.changes.length;
  ledger.round = round;
  const client = deployment.connect();
  try {
    // The first login hashes the password. Do it now, so that the fault hits the pushes.
    await client.send({ method: "GET", path: "/v2/" });
    const { pauseMsMax } = deployment;
    const pushing = startPushers({ client, ledger, seed, counts: pushed, retries, pauseMsMax });
    try {
      await firstAcknowledgement(pushed);
      await sleep(drawn.atMs);
      const faultAtMs = performance.now();
      fault = await drawn.inject();
      backMs = performance.now() - faultAtMs;
      await sleep(random.int(afterMsMax));
    } finally {
      retries.untilMs = performance.now() + retryTimeoutMs;
      retries.isOver = true;
    }
    failures.push(...(await inTime(pushing)));
    const verified = verify({
      client,
      ledger,
      random: createSimulatedRandom(seed, "verify"),
      powerLoss: false,
      everything: isLast,
    });
    failures.push(...(await inTime(verified)).findings);
    if (isLast && failures.length === 0) {
      failures.push(...(await inTime(stopAndCheckEvents(deployment, ledger))));
    }
  } catch (error) {
    failures.push(errorMessage(error));
  } finally {
    client.close();
  }
  const changes = ledger.changes.slice(changesBefore);
  const images = changes.filter(({ type }) => type === "artifact.pushed").length;
  const { longestMs } = retries;
  return { round, seed, fault, backMs, images, pushed, longestMs, failures };
}

/**
 * Waits until there is something to lose. It times out silently, because the pushers report the
 * cause.
 */
async function firstAcknowledgement(pushed: PusherCounts): Promise<void> {
  const options = { timeoutMs: retryTimeoutMs, pollMs };
  await waitFor("a push", () => pushed.acknowledged > 0, options).catch(() => {});
}

async function stopAndCheckEvents(deployment: Deployment, ledger: Ledger): Promise<string[]> {
  await sleep(sequencingMs);
  const failed = (await deployment.stopRegistries()).filter((code) => code !== 0);
  if (failed.length > 0) return failed.map((code) => `a registry stopped with exit code ${code}`);
  return await deployment.withSnapshot((snapshot) => findingsIn(snapshot, ledger.changes));
}
