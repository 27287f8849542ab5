// Measures a dry run and a real run of a retention policy on one large repository, while a client pulls
// from it at a fixed rate. Every artifact has a tag and a config of its own, and all share one layer.

import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { ApiRetentionExecution } from "@sampan/registry/schema";
import { waitFor } from "#harness/wait";
import { type Running, untilQuiet } from "../harness/process.ts";
import { type BenchOptions, BenchRefusal, type Row, row } from "../harness/result.ts";
import { percentileOf, startSteadyLoad } from "../harness/steady-load.ts";
import { largeRepository, type Shape } from "./management-seed.ts";
import { manifestType } from "./push.ts";
import { type Client, callApi } from "./requests.ts";
import { contender, seedOnce, withClient } from "./seeded-registry.ts";

const secondsTarget = 60;
const pullsPerSecond = 200;
const undisturbedMs = 5_000;
const polling = { timeoutMs: 3_600_000, pollMs: 100 };
/** The dry run would delete all but these, which is its most expensive case. */
const newest = 10;

export async function benchRetention({ artifacts }: BenchOptions): Promise<Row[]> {
  if (artifacts < 100) throw new BenchRefusal("retention needs --artifacts 100 or more");
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  try {
    const reused = process.env["SAMPAN_BENCH_DATA"];
    const seeded = reused === undefined ? directory : join(reused, `retention-${artifacts}`);
    await seedOnce(seeded, oneRepositoryOf(artifacts));
    // The real run deletes artifacts, so it gets a copy.
    if (reused !== undefined) cpSync(seeded, directory, { recursive: true });
    const server = await contender.start(directory);
    try {
      await untilQuiet(server);
      return await withClient(server, (client) => measure(client, server, artifacts));
    } finally {
      await server.stop();
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function measure(client: Client, server: Running, artifacts: number): Promise<Row[]> {
  const call = callApi.bind(null, client);
  const policy = await createPolicy(client);

  // The tags 1.0.0 to 1.0.9 are pulled, and every policy retains them.
  const pull = (index: number) =>
    client.send("GET", `/v2/${largeRepository}/manifests/1.0.${index % newest}`, {
      headers: { Accept: manifestType },
    });
  const whilePulling = async (work: () => Promise<unknown>) => {
    const load = startSteadyLoad(pullsPerSecond, pull);
    await work().finally(load.stop);
    return load.timed.map(({ ms }) => ms);
  };
  await pull(0);
  const undisturbed = await whilePulling(() => setTimeout(undisturbedMs));

  async function run(work: string, isDryRun: boolean, rule: object, deleted: number) {
    console.error(work);
    await call("PUT", policy, { rules: [rule, ruleOf("nDaysSinceLastPull", 7)] });
    server.startRecentPeak();
    const startMs = performance.now();
    let execution: ApiRetentionExecution | undefined;
    const latencies = await whilePulling(async () => {
      await call("POST", `${policy}/executions`, { dry_run: isDryRun });
      const hasEnded = async () => {
        [execution] = await call("GET", `${policy}/executions`);
        return execution?.status !== "Running";
      };
      await waitFor(work, hasEnded, polling);
    });
    const seconds = (performance.now() - startMs) / 1000;
    if (execution?.total !== artifacts || execution.deleted_artifacts !== deleted) {
      throw new Error(`${work}: unexpected result ${JSON.stringify(execution)}`);
    }
    const what = { work, better: "less", rounds: 1 } as const;
    const target = isDryRun ? { name: "target", figures: [secondsTarget] } : null;
    return [
      row({ ...what, unit: "s", bar: 1 }, [seconds], target),
      row({ ...what, unit: "MB, peak of the registry" }, [server.memory().recent], null),
      ...[50, 99].map((percent) =>
        row({ ...what, unit: `ms per pull, p${percent}` }, [percentileOf(latencies, percent)], {
          name: "undisturbed",
          figures: [percentileOf(undisturbed, percent)],
        }),
      ),
    ];
  }

  const count = (number: number) => number.toLocaleString("en");
  // Tags whose number ends in 00 to 04, but for those below 100, are 5% of the artifacts.
  const deleted = Array.from({ length: artifacts }, (_, index) => index).filter(
    (index) => index >= 100 && index % 100 < 5,
  ).length;
  return [
    ...(await run(
      `dry run on ${count(artifacts)} artifacts`,
      true,
      ruleOf("latestPulledN", newest),
      artifacts - newest,
    )),
    ...(await run(
      `run that deletes ${count(deleted)} of them`,
      false,
      ruleOf("always", 0, { decoration: "excludes", pattern: "1.0.*0[0-4]" }),
      deleted,
    )),
  ];
}

export function oneRepositoryOf(artifacts: number): Shape {
  return {
    projects: 1,
    repositoriesOfProject: 0,
    artifactsOfRepository: 0,
    tagsOfArtifact: 1,
    artifactsOfLarge: artifacts,
    hasOwnConfigs: true,
  };
}

/** Gives the large repository's project a policy without rules, and returns its path. */
export async function createPolicy(client: Client): Promise<string> {
  const project = () => callApi(client, "GET", `projects/${largeRepository.split("/")[0]}`);
  const scope = { level: "project", ref: (await project()).project_id };
  await callApi(client, "POST", "retentions", { scope });
  return `retentions/${(await project()).metadata.retention_id}`;
}

export function ruleOf(
  template: string,
  amount: number,
  tags = { decoration: "matches", pattern: "**" },
) {
  return {
    template,
    params: { [template]: amount },
    tag_selectors: [tags],
    scope_selectors: { repository: [{ decoration: "repoMatches", pattern: "**" }] },
  };
}
