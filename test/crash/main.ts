// `npm run crash`: runs kill -9 and power-loss rounds against real servers. On a failure it prints
// the replay command and exits with 1.

import { existsSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { unreachable } from "@sampan/env";
import { isOwnMachine, runOnOwnMachine } from "../clients/own-machine.ts";
import { tryRunSync } from "../harness/command.ts";
import { runBackupSeries } from "./backup/series.ts";
import { type PlainCommand, type PlainOptions, parseCommandLine, usage } from "./command-line.ts";
import { type ClusterRoundReport, runClusterSeries } from "./kv/cluster-series.ts";
import { whyNoDelay } from "./kv/geo/delay.ts";
import { describeGeo } from "./kv/geo/describe.ts";
import { type GeoReport, runGeoSeries } from "./kv/geo/series.ts";
import { type GrowthReport, runGrowthSeries } from "./kv/growth-series.ts";
import { runMergeSeries } from "./kv/merge-series.ts";
import { whyNoNamespaces } from "./kv/network.ts";
import { type PartitionReport, runPartitionSeries } from "./kv/partition-series.ts";
import { runRegistryClusterSeries } from "./kv/registry-series.ts";
import { type KvRoundReport, type KvSeriesResult, runKvSeries } from "./kv/series.ts";
import { runUpgradeSeries } from "./kv/upgrade/series.ts";
import { isPowerLossSupported } from "./powerloss/library.ts";
import type { RegistryRoundReport } from "./registry/deployment-series.ts";
import { type JobSeriesOptions, runJobSeries } from "./registry/jobs.ts";
import { runRegistryPostgresSeries } from "./registry/postgres-series.ts";
import { runRaces } from "./registry/quota-race.ts";
import { type RoundReport, runSeries } from "./registry/series.ts";
import { runUndoSeries } from "./registry/undo.ts";
import { runWebhookSeries } from "./registry/webhooks.ts";
import { runSwarmRounds } from "./swarm/series.ts";

// Exit explicitly, because processes that a failed round left running would keep this one alive.
process.exit(await main(process.argv.slice(2)));

async function main(args: readonly string[]): Promise<number> {
  const parsed = parseCommandLine(args);
  if (parsed.type === "help") {
    process.stdout.write(usage);
    return 0;
  }
  if (parsed.type === "wrong") return refuse(`${parsed.why}\n\n${usage.trimEnd()}`);
  const json = parsed.type === "run" ? parsed.command.json : parsed.json;
  // Check this first: the rounds take minutes, and their results would be lost.
  if (json !== null && !existsSync(dirname(json))) {
    return refuse(`--json ${json}: directory ${dirname(json)} does not exist`);
  }
  if (parsed.type !== "run") return await runPlain(parsed);
  const { command } = parsed;
  const { series } = command;
  if (series.powerLoss && !isPowerLossSupported()) {
    return refuse("power-loss rounds need Linux and a C compiler (CC, or cc)");
  }
  const reports: (RoundReport | KvRoundReport)[] = [];
  const report = <Round extends RoundReport | KvRoundReport>(tell: (round: Round) => string) => {
    return (round: Round): void => {
      reports.push(round);
      process.stdout.write(`${tell(round)}\n`);
    };
  };
  const { passed, left } =
    command.name === "kv"
      ? await runKvSeries(series, report(describeKv))
      : await runSeries(series, report(describe));
  const { rounds } = series;
  const { name, line } = command;
  if (json !== null) writeJson(json, { name, line, rounds, reports, passed });
  return conclude({ passed, left }, { rounds, line });
}

function runPlain(command: PlainCommand): Promise<number> {
  const { type, series, line } = command;
  switch (type) {
    case "backup":
      return crashNoted(command, runBackupSeries);
    case "jobs":
      return crashJobs(series, line);
    case "kv-cluster":
      return crashCluster(command);
    case "kv-geo":
      return inNamespaces(command, cutSites, whyNoDelay);
    case "kv-growth":
      return growCluster(command);
    case "kv-merge":
      return crashNoted(command, (_, report) => runMergeSeries(series, report));
    case "kv-partition":
      return inNamespaces(command, cutLinks);
    case "kv-upgrade":
      return crashNoted(command, (_, report) => runUpgradeSeries(series, report));
    case "registry-cluster":
      return crashDeployment(command, runRegistryClusterSeries);
    case "registry-postgres":
      return crashDeployment(command, runRegistryPostgresSeries);
    case "quota":
      return raceQuotas(series);
    case "swarm":
      return breakSwarms(series);
    case "undo":
      return crashNoted(command, runUndoSeries);
    case "webhooks":
      return crashNoted(command, runWebhookSeries);
    default:
      return unreachable(type);
  }
}

/** For the suites whose reports are lines of text. */
async function crashNoted(
  { series, line }: PlainCommand,
  runRounds: typeof runBackupSeries,
): Promise<number> {
  const { passed, left } = await runRounds(series, ({ round, seed, notes, failures }) => {
    const verdict = `${failures.length === 0 ? "ok  " : "FAIL"} round ${round} · seed ${seed}`;
    process.stdout.write(`${[verdict, ...notes, ...failures].join("\n     ")}\n`);
  });
  return conclude({ passed, left }, { rounds: series.rounds, line });
}

async function crashJobs(series: JobSeriesOptions, line: string): Promise<number> {
  const { passed, left } = await runJobSeries(series, (round) => {
    const { failures, seed, killMs, taken, cutOff } = round;
    const verdict = failures.length === 0 ? "ok  " : "FAIL";
    const fields = [`${verdict} round ${round.round}`, `seed ${seed}`, `killed at ${killMs} ms`];
    fields.push(`${taken} jobs accepted, ${cutOff} interrupted and restarted`);
    process.stdout.write(`${[fields.join(" · "), ...failures].join("\n     ")}\n`);
  });
  return conclude({ passed, left }, { rounds: series.rounds, line });
}

async function crashCluster({ series, line, json }: PlainCommand): Promise<number> {
  const reports: ClusterRoundReport[] = [];
  const { passed, left } = await runClusterSeries(series, (report) => {
    const { failures, ...round } = report;
    reports.push(report);
    const count = Object.values(round.operations).reduce((sum, each) => sum + each, 0);
    const fields = [`${failures.length === 0 ? "ok  " : "FAIL"} round ${round.round}`];
    fields.push(`seed ${round.seed}`, `store ${round.store} ${round.fault}`, `${count} operations`);
    fields.push(`writes resumed after ${round.pauseMs.toFixed(0)} ms`);
    process.stdout.write(`${[fields.join(" · "), ...failures].join("\n     ")}\n`);
  });
  const sound = reports.filter(({ failures }) => failures.length === 0);
  tellMedian(
    "writes resumed",
    sound.map(({ pauseMs }) => pauseMs),
  );
  const { rounds } = series;
  if (json !== null) writeJson(json, { name: "kv-cluster", line, rounds, reports, passed });
  return conclude({ passed, left }, { rounds, line });
}

async function growCluster({ series, line, json }: PlainCommand): Promise<number> {
  const reports: GrowthReport[] = [];
  const { passed, left } = await runGrowthSeries(series, (report) => {
    const { failures, steps, ...round } = report;
    reports.push(report);
    const count = Object.values(round.operations).reduce((sum, each) => sum + each, 0);
    const fields = [`${failures.length === 0 ? "ok  " : "FAIL"} round ${round.round}`];
    fields.push(`seed ${round.seed}`);
    for (const { ms, what } of steps) fields.push(`${what} in ${(ms / 1_000).toFixed(1)} s`);
    fields.push(`${count} operations`);
    fields.push(`a client waited ${round.longestMs.toFixed(0)} ms at most`);
    process.stdout.write(`${[fields.join(" · "), ...failures].join("\n     ")}\n`);
  });
  const { rounds } = series;
  if (json !== null) writeJson(json, { name: "kv-growth", line, rounds, reports, passed });
  return conclude({ passed, left }, { rounds, line });
}

/** Runs the suite in its own namespaces, or skips it if this machine cannot. */
async function inNamespaces(
  command: PlainCommand,
  run: (command: PlainCommand) => Promise<number>,
  whyNot: () => string | null = () => null,
): Promise<number> {
  if (isOwnMachine()) return await run(command);
  const why = whyNoNamespaces() ?? whyNot();
  if (why === null) return await runOnOwnMachine();
  process.stdout.write(`skipped: ${why}\n`);
  return conclude({ passed: 0, left: null }, { rounds: command.series.rounds, line: command.line });
}

async function cutSites({ series, line, json }: PlainCommand): Promise<number> {
  const reports: GeoReport[] = [];
  const { passed, left } = await runGeoSeries(series, (report) => {
    reports.push(report);
    process.stdout.write(`${describeGeo(report)}\n`);
  });
  const { rounds } = series;
  if (json !== null) writeJson(json, { name: "kv-geo", line, rounds, reports, passed });
  return conclude({ passed, left }, { rounds, line });
}

async function cutLinks({ series, line, json }: PlainCommand): Promise<number> {
  const { rounds } = series;
  const reports: PartitionReport[] = [];
  const { passed, left } = await runPartitionSeries(series, (report) => {
    const { failures, fault, operations, pauseMs, recoveryMs, round, seed } = report;
    reports.push(report);
    const fields = [
      `${failures.length === 0 ? "ok  " : "FAIL"} round ${round}`,
      `seed ${seed}`,
      fault,
    ];
    fields.push(`${Object.values(operations).reduce((sum, each) => sum + each, 0)} operations`);
    if (pauseMs > 0) fields.push(`writes resumed after ${pauseMs.toFixed(0)} ms`);
    if (recoveryMs > 0) fields.push(`recovered in ${recoveryMs.toFixed(0)} ms`);
    process.stdout.write(`${[fields.join(" · "), ...failures].join("\n     ")}\n`);
  });
  if (json !== null) writeJson(json, { name: "kv-partition", line, rounds, reports, passed });
  return conclude({ passed, left }, { rounds, line });
}

async function crashDeployment(
  { type, series, line, json }: PlainCommand,
  runRounds: typeof runRegistryClusterSeries,
): Promise<number> {
  const reports: RegistryRoundReport[] = [];
  const { passed, left } = await runRounds(series, (report) => {
    const { failures, pushed, ...round } = report;
    reports.push(report);
    const fields = [`${failures.length === 0 ? "ok  " : "FAIL"} round ${round.round}`];
    fields.push(`seed ${round.seed}`, round.fault, `back in ${round.backMs.toFixed(0)} ms`);
    fields.push(`${round.images} images pushed`);
    fields.push(`${pushed.acknowledged} effects of ${pushed.requests} requests acknowledged`);
    if (pushed.busy > 0) fields.push(`${pushed.busy} busy responses`);
    fields.push(`a client waited ${round.longestMs.toFixed(0)} ms at most`);
    process.stdout.write(`${[fields.join(" · "), ...failures].join("\n     ")}\n`);
  });
  tellMedian(
    "longest waits",
    reports.map(({ longestMs }) => longestMs),
  );
  const { rounds } = series;
  if (json !== null) writeJson(json, { name: type, line, rounds, reports, passed });
  const again = `npm run crash -- ${type} --seed ${reports.at(-1)?.seed} --rounds 1`;
  return conclude({ passed, left }, { rounds, line: again });
}

function tellMedian(what: string, times: readonly number[]): void {
  if (times.length === 0) return;
  const sorted = times.toSorted((a, b) => a - b);
  const median = sorted[Math.floor(sorted.length / 2)] ?? 0;
  const worst = sorted.at(-1) ?? 0;
  process.stdout.write(`${what}: median ${median.toFixed(0)} ms, worst ${worst.toFixed(0)} ms\n`);
}

/** Prints the summary of a series that stops at its first failure, and returns the exit code. */
function conclude(
  { passed, left }: KvSeriesResult,
  { rounds, line }: { readonly rounds: number; readonly line: string },
): number {
  const failed = left === null ? 0 : 1;
  if (left !== null) process.stdout.write(`data and logs: ${left}\nreplay: ${line}\n`);
  process.stdout.write(`${passed} passed, ${failed} failed, ${rounds - passed - failed} skipped\n`);
  return failed;
}

async function raceQuotas(options: PlainOptions): Promise<number> {
  const { passed, failed } = await runRaces(options, ({ failures, ...race }) => {
    const verdict = failures.length === 0 ? "ok  " : "FAIL";
    const fields = [`${verdict} seed ${race.seed}`, `room for ${race.room} of 50`];
    fields.push(`raced for ${race.raceMs.toFixed(0)} ms`, `${race.busy} busy responses`);
    process.stdout.write(`${[fields.join(" · "), ...failures].join("\n     ")}\n`);
    if (failures.length === 0) return;
    process.stdout.write(`replay: npm run crash -- quota --seed ${race.seed} --rounds 1\n`);
  });
  process.stdout.write(`${passed} passed, ${failed} failed, 0 skipped\n`);
  return failed === 0 ? 0 : 1;
}

async function breakSwarms(options: PlainOptions): Promise<number> {
  let passed = 0;
  let failed = 0;
  for await (const { findings, left, seed, ...round } of runSwarmRounds(options)) {
    const fields = [`${left === null ? "ok  " : "FAIL"} seed ${seed}`, round.faults.join(" and ")];
    fields.push(`pulled in ${(round.pullMs / 1000).toFixed(1)} s`);
    fields.push(`${round.sourceCopies.toFixed(2)} copies read`, ...round.notes);
    process.stdout.write(`${[fields.join(" · "), ...findings].join("\n     ")}\n`);
    if (left === null) passed += 1;
    else {
      failed += 1;
      const more = options.withoutCheck === null ? "" : ` --without-check ${options.withoutCheck}`;
      const line = `npm run crash -- swarm --seed ${seed} --rounds 1${more}`;
      process.stdout.write(`data and logs: ${left}\nreplay: ${line}\n`);
    }
  }
  process.stdout.write(`${passed} passed, ${failed} failed, 0 skipped\n`);
  return failed === 0 ? 0 : 1;
}

function refuse(why: string): number {
  process.stderr.write(`crash: ${why}\n`);
  return 2;
}

function describe(report: RoundReport): string {
  const { pushed, checked, failures } = report;
  const fields = [
    failures.length === 0 ? "ok  " : "FAIL",
    `round ${report.round}`,
    `seed ${report.seed}`,
    `killed at ${report.killMs} ms${report.killedInStart ? " and during startup" : ""}`,
    `${pushed.acknowledged} effects of ${pushed.requests} requests acknowledged`,
  ];
  if (pushed.busy > 0) fields.push(`${pushed.busy} busy responses`);
  if (report.filesCut + report.namesUndone > 0) {
    fields.push(
      `power loss reverted ${report.filesCut} files, ${report.namesUndone} directory entries`,
    );
  }
  if (report.freedBytes > 0) fields.push(`${report.freedBytes} bytes freed`);
  fields.push(`up in ${report.startMs.toFixed(0)} ms`);
  if (checked !== null) {
    fields.push(
      `${checked.blobs} blobs, ${checked.manifests} manifests, ${checked.tags} tags checked`,
    );
    fields.push(`uploads ${checked.uploadsResumed} resumed, ${checked.uploadsLost} lost`);
  }
  return [fields.join(" · "), ...failures.map((failure) => `     ${failure}`)].join("\n");
}

function describeKv(report: KvRoundReport): string {
  const { failures, operations, filesCut } = report;
  const count = Object.values(operations).reduce((sum, each) => sum + each, 0);
  const fields = [
    failures.length === 0 ? "ok  " : "FAIL",
    `round ${report.round}`,
    `seed ${report.seed}`,
    `killed at ${report.killMs} ms`,
    `${count} operations`,
  ];
  if (filesCut > 0) fields.push(`power loss reverted ${filesCut} files`);
  fields.push(`up in ${report.startMs.toFixed(0)} ms`);
  return [fields.join(" · "), ...failures.map((failure) => `     ${failure}`)].join("\n");
}

interface Measured {
  readonly name: string;
  readonly line: string;
  readonly rounds: number;
  readonly reports: readonly object[];
  readonly passed: number;
}

function writeJson(file: string, { name, line, rounds, reports, passed }: Measured): void {
  const git = tryRunSync("git", ["rev-parse", "HEAD"]);
  const document = {
    name: `crash ${name}`,
    command: line,
    commit: git.code === 0 ? git.stdout.trim() : null,
    node: process.versions.node,
    rounds,
    passed,
    reports,
  };
  writeFileSync(file, `${JSON.stringify(document, null, 2)}\n`);
}
