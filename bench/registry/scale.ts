// Measures a registry with `--artifacts` artifacts, a tenth of them in one repository: the first page of each
// list, beside a registry of a tenth of the size, and then retention, GC and a backup during pulls.

import { cpSync, linkSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { copyFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { forEachConcurrently } from "@sampan/env/async";
import { waitFor } from "#harness/wait";
import { adminPassword, sampanProgram } from "../contenders/sampan.ts";
import { measureCommand, type Running, untilQuiet } from "../harness/process.ts";
import { type BenchOptions, BenchRefusal, type Row, row } from "../harness/result.ts";
import { percentileOf, startSteadyLoad } from "../harness/steady-load.ts";
import { largeRepository, type Shape } from "./management-seed.ts";
import { manifestType } from "./push.ts";
import { type Client, callApi, eachAtOnce } from "./requests.ts";
import { createPolicy, ruleOf } from "./retention.ts";
import { contender, dataIn, seedOnce, withClient } from "./seeded-registry.ts";
import { pushSmallImage, smallImage } from "./small-images.ts";

const slowerMax = 2;
const megabytesTarget = 600;
const pullMsTarget = 100;
const pullsPerSecond = 200;
/** The tags of the large repository that are pulled. */
const pulledTags = 100;
const samples = 9;
const copiesAtOnce = 16;
/** A registry begins to build or check its list index a minute after its start. */
const indexStartMs = 63_000;
const polling = { timeoutMs: 3_600_000, pollMs: 250 };

const [project, repository] = largeRepository.split("/");
const large = `/api/v2.0/projects/${project}/repositories/${repository}`;
const lists: Readonly<Record<string, string>> = {
  artifacts: `${large}/artifacts`,
  "artifacts by size": `${large}/artifacts?sort=-size`,
  "artifacts by pull time": `${large}/artifacts?sort=pull_time`,
  "artifacts in a range of pull times": `${large}/artifacts?sort=-pull_time&q=pull_time=[2020-01-01~]`,
  "artifacts in a range of push times": `${large}/artifacts?q=push_time=[2020-01-01~]`,
  "untagged artifacts": `${large}/artifacts?q=tags=nil`,
  "tags of the repository": `${large}/tags`,
  "artifacts of the project": `/api/v2.0/projects/${project}/artifacts`,
  repositories: `/api/v2.0/projects/${project}/repositories`,
  projects: "/api/v2.0/projects",
  "chart index": `/chartrepo/${project}/index.yaml`,
};

export async function benchScale({ artifacts }: BenchOptions): Promise<Row[]> {
  if (artifacts < 10_000 || artifacts % 10_000 !== 0) {
    throw new BenchRefusal("scale needs --artifacts with a multiple of 10000");
  }
  // Both start together, so that they wait for their indexes at the same time.
  return withData(artifacts / 10, (smallData) =>
    withData(artifacts, (directory) =>
      withRegistry(directory, async (client, server) => {
        const smaller = await withRegistry(smallData, async (smallClient, smallServer) => {
          await Promise.all([untilIndexed(client, server), untilIndexed(smallClient, smallServer)]);
          return timeLists(smallClient, artifacts / 10);
        });
        const name = `${(artifacts / 10).toLocaleString("en")} artifacts`;
        const pages = [...(await timeLists(client, artifacts))].map(([work, figures]) =>
          row({ work, unit: "ms", better: "less", bar: 1 / slowerMax, rounds: samples }, figures, {
            name,
            figures: smaller.get(work) ?? [],
          }),
        );
        return [...pages, ...(await measureUpkeep(client, server, directory))];
      }),
    ),
  );
}

/** An interrupted run keeps the figures that it has printed. */
function tell(work: string, figure: number, unit: string): void {
  console.error(`${work}: ${figure.toFixed(1)} ${unit}`);
}

/** Ten projects share the other nine tenths, in repositories of 90 artifacts. */
function shapeOf(artifacts: number): Shape {
  return {
    projects: 10,
    repositoriesOfProject: artifacts / 1_000,
    artifactsOfRepository: 90,
    tagsOfArtifact: 1,
    artifactsOfLarge: artifacts / 10,
    hasOwnConfigs: true,
  };
}

async function withData<T>(artifacts: number, use: (directory: string) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  try {
    const reused = process.env["SAMPAN_BENCH_DATA"];
    const seeded = reused === undefined ? directory : join(reused, `scale-${artifacts}`);
    await seedOnce(seeded, shapeOf(artifacts));
    if (reused !== undefined) await copySeed(seeded, directory);
    return await use(directory);
  } finally {
    console.error(`removing ${directory}`);
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Blob files never change, so they are linked if both directories are on one file system. */
async function copySeed(seeded: string, directory: string): Promise<void> {
  const startMs = performance.now();
  const from = join(dataIn(seeded), "blobs");
  const to = join(dataIn(directory), "blobs");
  cpSync(seeded, directory, { recursive: true, filter: (path) => path !== from });
  const canLink = statSync(from).dev === statSync(directory).dev;
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (!/^[0-9a-f]{2}$/.test(entry.name)) {
      cpSync(source, target, { recursive: true });
      continue;
    }
    mkdirSync(target, { recursive: true });
    const copy = async (name: string) =>
      (canLink ? linkSync : copyFile)(`${source}/${name}`, `${target}/${name}`);
    await forEachConcurrently(readdirSync(source), copiesAtOnce, copy);
  }
  tell(`${canLink ? "linking" : "copying"} ${seeded}`, (performance.now() - startMs) / 1000, "s");
}

async function withRegistry<T>(
  directory: string,
  use: (client: Client, server: Running) => Promise<T>,
): Promise<T> {
  const server = await contender.start(directory);
  return await withClient(server, (client) => use(client, server)).finally(server.stop);
}

function pull(client: Client, index: number): Promise<unknown> {
  const path = `/v2/${largeRepository}/manifests/1.0.${index % pulledTags}`;
  return client.send("GET", path, { headers: { Accept: manifestType } });
}

/** Asks for each list once, which plans the check of its order, and waits until no such work is left. */
async function untilIndexed(client: Client, server: Running): Promise<void> {
  const started = setTimeout(indexStartMs);
  await eachAtOnce(pulledTags, 1, (index) => pull(client, index));
  for (const path of Object.values(lists)) await client.send("GET", path);
  await started;
  while (!(await untilQuiet(server))) console.error("the registry is still busy");
}

/** A push makes the store count the list again, so each list is also timed after one. */
async function timeLists(client: Client, artifacts: number): Promise<Map<string, number[]>> {
  const times = new Map<string, number[]>();
  let pushes = 0;
  for (const [name, path] of Object.entries(lists)) {
    const time = async (work: string) => {
      const startMs = performance.now();
      await client.send("GET", path);
      times.set(work, [...(times.get(work) ?? []), performance.now() - startMs]);
    };
    for (let sample = 0; sample < samples; sample += 1) {
      const tag = `added-${pushes++}`;
      await pushSmallImage(client, largeRepository, [tag], smallImage(tag));
      await time(`${name}, after a push`);
      await time(name);
    }
    for (const work of [`${name}, after a push`, name]) {
      const among = `${work}, among ${artifacts.toLocaleString("en")}`;
      tell(among, percentileOf(times.get(work) ?? [], 50), "ms");
    }
  }
  return times;
}

async function measureUpkeep(client: Client, server: Running, directory: string): Promise<Row[]> {
  const call = callApi.bind(null, client);
  const policy = await createPolicy(client);
  const succeeded = (history: string, field: string) =>
    waitFor(
      history,
      async () => {
        const status = (await call("GET", history))[0]?.[field];
        if (status === "Error" || status === "Stopped") throw new Error(`${history}: ${status}`);
        return status === "Success";
      },
      polling,
    );
  const retain = async (rule: object, isDryRun: boolean) => {
    await call("PUT", policy, { rules: [rule] });
    await call("POST", `${policy}/executions`, { dry_run: isDryRun });
    await succeeded(`${policy}/executions`, "status");
  };
  const works: Readonly<Record<string, () => Promise<unknown>>> = {
    "retention, a dry run that keeps 10 of each repository": () =>
      retain(ruleOf("latestPulledN", 10), true),
    "retention, a run that deletes the added images": () =>
      retain(ruleOf("always", 0, { decoration: "excludes", pattern: "added-*" }), false),
    "garbage collection": async () => {
      const parameters = { delete_untagged: true };
      await call("POST", "system/gc/schedule", { schedule: { type: "Manual" }, parameters });
      await succeeded("system/gc", "job_status");
    },
    backup: () =>
      measureCommand(
        process.execPath,
        [sampanProgram, "backup", "create", join(directory, "backups"), "--url", server.url],
        {
          SAMPAN_USER: "admin",
          SAMPAN_PASSWORD: adminPassword,
          SAMPAN_BACKUP_PASSPHRASE: "bench-passphrase",
        },
      ),
  };
  const rows: Row[] = [];
  for (const [work, run] of Object.entries(works)) {
    console.error(work);
    server.startRecentPeak();
    const startMs = performance.now();
    const startCpuSeconds = server.cpuSeconds();
    const load = startSteadyLoad(pullsPerSecond, (index) => pull(client, index));
    await run().finally(load.stop);
    const what = { work, better: "less", bar: 1, rounds: 1 } as const;
    const target = (figure: number) => ({ name: "target", figures: [figure] });
    const add = (unit: string, figure: number, limit: number | null) => {
      tell(work, figure, unit);
      rows.push(row({ ...what, unit }, [figure], limit === null ? null : target(limit)));
    };
    const latencies = load.timed.map(({ ms }) => ms);
    add("s", (performance.now() - startMs) / 1000, null);
    add("MB, peak of the registry", server.memory().recent, megabytesTarget);
    add("ms per pull, p99", percentileOf(latencies, 99), pullMsTarget);
    tell(
      work,
      server.cpuSeconds() - startCpuSeconds,
      "CPU seconds of the registry, with the pulls",
    );
  }
  return rows;
}
