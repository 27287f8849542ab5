// Measures the time and the peak memory of a full backup, an incremental one and a restore, with
// the real commands. Every artifact has a small blob of its own, so the cost is in their number.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { adminPassword, sampanProgram } from "../contenders/sampan.ts";
import { measureCommand, type Running, untilQuiet } from "../harness/process.ts";
import { type BenchOptions, type Row, row } from "../harness/result.ts";
import type { Shape } from "./management-seed.ts";
import { eachAtOnce } from "./requests.ts";
import { contender, dataIn, seedOnce, withClient } from "./seeded-registry.ts";
import { pushSmallImage, smallImage } from "./small-images.ts";

const megabytesTarget = 300;
const artifactsOfRepository = 10;
const repositoriesOfProject = 100;
/** The share of the artifacts that is pushed between the two backups. */
const addedShare = 0.01;
const addedRepository = "library/added";
const atOnce = 16;

export async function benchBackup({ artifacts }: BenchOptions): Promise<Row[]> {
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
      rows.push(...(await measure(`full backup of ${count(artifacts)} artifacts`, create, server)));
      await withClient(server, (client) =>
        eachAtOnce(added, atOnce, (index) => {
          const tag = `${mark}-${index}`;
          return pushSmallImage(client, addedRepository, [tag], smallImage(tag));
        }),
      );
      await untilQuiet(server);
      rows.push(...(await measure(`next backup, after ${count(added)} pushes`, create, server)));
    } finally {
      await server.stop();
    }
    const target = join(directory, "restored");
    mkdirSync(join(target, contender.name), { recursive: true });
    const restore = ["backup", "restore", destination, "--data", dataIn(target)];
    rows.push(...(await measure("restore", restore, null)));
    // A restore counts only if it has the last push.
    const restored = await contender.start(target);
    const path = `/v2/${addedRepository}/manifests/${mark}-${added - 1}`;
    await withClient(restored, (client) => client.send("GET", path)).finally(restored.stop);
    return rows;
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

/** Runs a `sampan` command. `server` is the registry that it reads from, if any. */
async function measure(work: string, args: string[], server: Running | null): Promise<Row[]> {
  console.error(work);
  server?.startRecentPeak();
  const { seconds, megabytes: peak } = await measureCommand(
    process.execPath,
    [sampanProgram, ...args],
    {
      SAMPAN_USER: "admin",
      SAMPAN_PASSWORD: adminPassword,
      SAMPAN_BACKUP_PASSPHRASE: "bench-passphrase",
    },
  );
  const what = { work, better: "less", bar: 1, rounds: 1 } as const;
  const target = { name: "target", figures: [megabytesTarget] };
  const memory = (of: string, megabytes: number) =>
    row({ ...what, unit: `MB, peak of the ${of}` }, [megabytes], target);
  return [
    row({ ...what, unit: "s" }, [seconds], null),
    memory("command", peak),
    ...(server === null ? [] : [memory("registry", server.memory().recent)]),
  ];
}
