// `npm run clients -- kubernetes`: starts a Kubernetes cluster with two nodes, and runs the scenarios
// on it. Prints one line for each check, and the counts on the last line.

import { once } from "node:events";
import { existsSync, readdirSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { errorMessage } from "@sampan/env";
import { interruptions, launch } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { findWeed } from "../../s3/seaweedfs.ts";
import { adviceFor, install, missingNeeds } from "../install.ts";
import { stargzProgram } from "../lazy/stargz-node.ts";
import type { Score } from "../suite.ts";
import type { ClusterFiles } from "./cluster/layout.ts";
import { clusterFiles } from "./cluster/layout.ts";
import { startCluster, whyNoCluster } from "./cluster/start.ts";
import { type BuiltImage, buildImage } from "./image.ts";
import { releasedImageNeeds } from "./released-image.ts";
import type { Job } from "./run-scenarios.ts";
import { check, countFailure } from "./score.ts";
import { clusterNeeds, containerd2Needs } from "./tools.ts";

const allScenarios = readdirSync(join(root, "test/clients/kubernetes/scenarios")).map((file) =>
  basename(file, ".ts"),
);
const usage = `usage: npm run clients -- kubernetes [SCENARIO…] [--install] [--require]
                                     [--keep] [--cluster DIR]

Scenarios: ${allScenarios.join(", ")}. By default all of them run.
The cluster runs in Linux namespaces, and needs root and cgroup v1.

  --install      install missing programs with apt-get and micromamba
                 (the default if CI=true)
  --require      fail instead of skipping if the cluster cannot run
  --keep         keep the cluster and the last scenario's pods until Ctrl-C;
                 only the named scenarios run
  --cluster DIR  use the cluster that another run keeps
`;

const options = readOptions();
const score: Score = { passed: 0, failed: 0, skipped: 0 };
const interrupted = new AbortController();
for (const signal of interruptions) process.on(signal, () => interrupted.abort());

await main().catch((error: unknown) => countFailure(score, "kubernetes", error));
console.log(`${score.passed} passed, ${score.failed} failed, ${score.skipped} skipped`);
process.exitCode = score.failed === 0 ? 0 : 1;

async function main(): Promise<void> {
  const scenarios = runnableScenarios();
  if (scenarios.length === 0 && !options.keep) return;
  const reason = whyNoCluster() ?? (await whyNoTools(scenarios));
  if (reason !== null) {
    if (options.require) throw new Error(reason);
    console.log(`skip kubernetes: ${reason}`);
    score.skipped++;
    return;
  }
  const release = scenarios.every((name) => name === "lazy")
    ? null
    : await check(score, "the Sampan image is built", () => buildImage());
  if (options.cluster !== undefined) {
    await runScenarios(clusterFiles(options.cluster), scenarios, release);
    return;
  }
  const { files, stop } = await check(score, "a cluster with two nodes starts", () =>
    startCluster(interrupted.signal),
  );
  try {
    await runScenarios(files, scenarios, release);
    if (options.keep) await keepUntilInterrupted(files);
  } finally {
    await stop();
  }
}

/** No package has the snapshotter, so the suite cannot install it. */
function runnableScenarios(): readonly string[] {
  const { scenarios } = options;
  if (!scenarios.includes("lazy") || existsSync(stargzProgram("containerd-stargz-grpc")))
    return scenarios;
  const advice = "set STARGZ_BIN to a folder with containerd-stargz-grpc";
  if (options.require && scenarios !== allScenarios) throw new Error(advice);
  console.log(`skip lazy: ${advice}`);
  score.skipped++;
  return scenarios.filter((name) => name !== "lazy");
}

async function whyNoTools(scenarios: readonly string[]): Promise<string | null> {
  const needs = [
    ...clusterNeeds,
    ...(scenarios.includes("lazy") ? containerd2Needs : []),
    ...(scenarios.includes("upgrade") ? releasedImageNeeds : []),
  ];
  const isObtainable = missingNeeds(needs).every(
    (need) => !("prepare" in need) || need.whyUnavailable() === null,
  );
  if (options.install && isObtainable) {
    await install(needs);
    // Nothing can be downloaded from inside the cluster.
    await findWeed();
  }
  const missing = missingNeeds(needs);
  if (missing.length === 0) return null;
  return `${missing.map((need) => need.command).join(", ")} not installed (${adviceFor(missing)})`;
}

async function runScenarios(
  files: ClusterFiles,
  scenarios: readonly string[],
  release: BuiltImage | null,
): Promise<void> {
  interrupted.signal.throwIfAborted();
  const job: Job = {
    clusterFolder: files.folder,
    release,
    scenarios,
    // Deleting a namespace takes time, and is needless if the cluster is removed next.
    keep: options.keep || options.cluster === undefined,
    scoreFile: join(files.folder, `score-${process.pid}.json`),
  };
  const program = fileURLToPath(new URL("run-scenarios.js", import.meta.url));
  const child = launch(files.enter, [process.execPath, program, JSON.stringify(job)], {
    stdin: "pipe",
    stdout: "inherit",
    stderr: "inherit",
  });
  interrupted.signal.addEventListener("abort", () => child.process.stdin?.destroy());
  const { code } = await child.ended;
  if (interrupted.signal.aborted) throw new Error("interrupted: the rest was not tried");
  if (code !== 0) throw new Error("the process that runs the scenarios ended early");
  const inside: Score = JSON.parse(await readFile(job.scoreFile, "utf8"));
  score.passed += inside.passed;
  score.failed += inside.failed;
}

async function keepUntilInterrupted({ folder, enter }: ClusterFiles): Promise<void> {
  console.log(`The cluster runs until you press Ctrl-C or run: kill ${process.pid}
  Run a command in it:  ${enter} kubectl get pods --all-namespaces
  Run a scenario on it: npm run clients -- kubernetes install --cluster ${folder}
  Read its logs:        ${folder}/*.log`);
  if (!interrupted.signal.aborted) await once(interrupted.signal, "abort");
}

interface Options {
  readonly scenarios: readonly string[];
  readonly install: boolean;
  readonly require: boolean;
  readonly keep: boolean;
  readonly cluster: string | undefined;
}

function readOptions(): Options {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        install: { type: "boolean", default: process.env["CI"] === "true" },
        require: { type: "boolean", default: false },
        keep: { type: "boolean", default: false },
        cluster: { type: "string" },
        help: { type: "boolean", default: false },
      },
    });
    if (values.help) {
      process.stdout.write(usage);
      process.exit(0);
    }
    const unknown = positionals.find((name) => !allScenarios.includes(name));
    if (unknown !== undefined) throw new Error(`there is no scenario ${unknown}`);
    const cluster = values.cluster === undefined ? undefined : resolve(values.cluster);
    if (cluster !== undefined && !existsSync(clusterFiles(cluster).enter)) {
      throw new Error(`there is no cluster in ${cluster}; start one with --keep`);
    }
    const runsAll = positionals.length === 0 && (!values.keep || cluster !== undefined);
    return { ...values, cluster, scenarios: runsAll ? allScenarios : [...new Set(positionals)] };
  } catch (error) {
    process.stderr.write(`${errorMessage(error)}\n${usage}`);
    return process.exit(2);
  }
}
