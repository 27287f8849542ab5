// Measures the time and the peak memory of a full backup, an incremental one, a restore and a rebuild,
// with the real commands. Every artifact has a small blob of its own, so the cost is in their number.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "#harness/command";
import { adminPassword, sampanProgram } from "../contenders/sampan.ts";
import {
  childrenCpuSeconds,
  measureCommand,
  type Running,
  type Usage,
  untilQuiet,
} from "../harness/process.ts";
import { type BenchOptions, type Row, row } from "../harness/result.ts";
import type { Shape } from "./management-seed.ts";
import { eachAtOnce } from "./requests.ts";
import { contender, dataIn, seedOnce, withClient } from "./seeded-registry.ts";
import { pushSmallImage, smallImage } from "./small-images.ts";

const megabytesTarget = 300;
const rebuildMegabytesTarget = 400;
const artifactsOfRepository = 10;
const repositoriesOfProject = 100;
/** The share of the artifacts that is pushed between the two backups. */
const addedShare = 0.01;
const addedRepository = "library/added";
const atOnce = 16;

export async function benchBackup({ artifacts, report }: BenchOptions): Promise<Row[]> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  const seeded = join(process.env["SAMPAN_BENCH_DATA"] ?? directory, `backup-${artifacts}`);
  const destination = join(directory, "backups");
  const added = Math.ceil(artifacts * addedShare);
  const mark = String(Date.now());
  const count = (number: number) => number.toLocaleString("en");
  const rows: Row[] = [];
  try {
    const server = await startSeeded(seeded, artifacts);
    try {
      const create = ["backup", "create", destination, "--url", server.url];
      rows.push(
        ...(await measureBackup(`full backup of ${count(artifacts)} artifacts`, create, server)),
      );
      await withClient(server, (client) =>
        eachAtOnce(added, atOnce, (index) => {
          const tag = `${mark}-${index}`;
          return pushSmallImage(client, addedRepository, [tag], smallImage(tag));
        }),
      );
      await untilQuiet(server);
      rows.push(
        ...(await measureBackup(`next backup, after ${count(added)} pushes`, create, server)),
      );
    } finally {
      await server.stop();
    }
    report(rows);
    const restored = join(directory, "restored");
    mkdirSync(join(restored, contender.name), { recursive: true });
    const restore = await measure(["backup", "restore", destination, "--data", dataIn(restored)]);
    const restoreRows = rowsOf("restore", restore);
    report(restoreRows);

    const rebuilt = join(directory, "rebuilt");
    mkdirSync(dataIn(rebuilt), { recursive: true });
    // The rebuild takes over a copy, so that the seeded data can be used again.
    await run("cp", ["--archive", "--link", join(dataIn(seeded), "blobs"), dataIn(rebuilt)]);
    const rebuild = await measure(["store", "rebuild", "--yes", "--data", dataIn(rebuilt)]);
    report(rebuildRows(rebuild, restore));

    const lastPush = `/v2/${addedRepository}/manifests/${mark}-${added - 1}`;
    for (const each of [restored, rebuilt]) await expectComplete(each, artifacts + added, lastPush);
    return [...rows, ...restoreRows, ...rebuildRows(rebuild, restore)];
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function startSeeded(directory: string, artifacts: number): Promise<Running> {
  await seedOnce(directory, shapeOf(artifacts));
  const server = await contender.start(directory);
  await untilQuiet(server);
  return server;
}

/** The large repository has at least one artifact, and takes what does not fill a project. */
function shapeOf(artifacts: number): Shape {
  const ofProject = repositoriesOfProject * artifactsOfRepository;
  const full = Math.floor((artifacts - 1) / ofProject);
  return {
    projects: Math.max(full, 1),
    repositoriesOfProject: full === 0 ? 0 : repositoriesOfProject,
    artifactsOfRepository,
    tagsOfArtifact: 1,
    artifactsOfLarge: artifacts - full * ofProject,
    hasOwnConfigs: true,
  };
}

/** A restore or a rebuild counts only if it has all artifacts, and serves the last push. */
async function expectComplete(directory: string, artifacts: number, path: string): Promise<void> {
  const server = await contender.start(directory);
  await withClient(server, async (client) => {
    await client.send("GET", path);
    let found = 0;
    for (let page = 1; found < artifacts; page += 1) {
      const { body } = await client.send(
        "GET",
        `/api/v2.0/repositories?page_size=100&page=${page}`,
      );
      const repositories: { artifact_count: number }[] = JSON.parse(body.toString());
      if (repositories.length === 0)
        throw new Error(`${directory} has only ${found} of ${artifacts} artifacts`);
      for (const each of repositories) found += each.artifact_count;
    }
  }).finally(server.stop);
}

interface Cost extends Usage {
  readonly cpuSeconds: number;
}

/** Runs a `sampan` command. */
async function measure(args: readonly string[]): Promise<Cost> {
  console.error(`sampan ${args.join(" ")}`);
  const cpuBefore = childrenCpuSeconds();
  const usage = await measureCommand(process.execPath, [sampanProgram, ...args], {
    SAMPAN_USER: "admin",
    SAMPAN_PASSWORD: adminPassword,
    SAMPAN_ADMIN_PASSWORD: adminPassword,
    SAMPAN_BACKUP_PASSPHRASE: "bench-passphrase",
  });
  return { ...usage, cpuSeconds: childrenCpuSeconds() - cpuBefore };
}

async function measureBackup(work: string, args: string[], server: Running): Promise<Row[]> {
  server.startRecentPeak();
  const rows = rowsOf(work, await measure(args));
  const memory = figure(work, "MB, peak of the registry");
  return [...rows, row(memory, [server.memory().recent], peer("target", megabytesTarget))];
}

const figure = (work: string, unit: string) =>
  ({ work, unit, better: "less", bar: 1, rounds: 1 }) as const;
const peer = (name: string, value: number) => ({ name, figures: [value] });
const peakUnit = "MB, peak of the command";

function rowsOf(work: string, cost: Cost): Row[] {
  return [
    row(figure(work, "s"), [cost.seconds], null),
    row(figure(work, peakUnit), [cost.megabytes], peer("target", megabytesTarget)),
  ];
}

function rebuildRows(cost: Cost, restore: Cost): Row[] {
  const work = "rebuild from the blobs alone";
  return [
    row(figure(work, "s"), [cost.seconds], peer("restore", restore.seconds)),
    row(figure(work, "CPU s"), [cost.cpuSeconds], peer("restore", restore.cpuSeconds)),
    row(figure(work, peakUnit), [cost.megabytes], peer("target", rebuildMegabytesTarget)),
  ];
}
