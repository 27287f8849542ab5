// Runs inside a cluster's namespaces. It publishes the image and the chart in the bootstrap registry,
// runs each scenario in a new Kubernetes namespace, and sends the score to its parent process.

import { randomBytes } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../harness/command.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";
import type { Score } from "../suite.ts";
import { issueServerCertificate } from "./cluster/certificates.ts";
import type { NodeLayout } from "./cluster/layout.ts";
import { bootstrap, busyboxImage, clusterFiles, nodes } from "./cluster/layout.ts";
import { startLazyNode } from "./cluster/lazy-node.ts";
import { runOnNode } from "./cluster/node.ts";
import type { BuiltImage } from "./image.ts";
import { createImage, pushImage, skopeo } from "./images.ts";
import { createKubectl, describeNamespace } from "./kubectl.ts";
import { startS3 } from "./s3.ts";
import type { Cluster, ClusterNode, Scenario } from "./scenario.ts";
import { check, countFailure, indent } from "./score.ts";
import { waitFor, waitTimeoutMs } from "./wait.ts";

export interface Job {
  readonly clusterFolder: string;
  /** Null if no scenario installs the chart. */
  readonly release: BuiltImage | null;
  readonly scenarios: readonly string[];
  /** Leaves the last scenario's namespace in place. */
  readonly keep: boolean;
  readonly scoreFile: string;
}

const job: Job = JSON.parse(process.argv[2] as string);
const files = clusterFiles(job.clusterFolder);
const score: Score = { passed: 0, failed: 0, skipped: 0 };
const timeout = `--timeout=${waitTimeoutMs / 1000}s`;
// Several runs can share a cluster, so each has its own names.
const runId = randomBytes(3).toString("hex");
const image = {
  repository: `${bootstrap.host}/library/sampan-${runId}`,
  tag: job.release?.version ?? "",
};
const charts = `oci://${bootstrap.host}/library/charts-${runId}`;
const chart = `${charts}/sampan`;

// The parent closes standard input to interrupt the run.
process.stdin.on("close", () => process.exit(1)).resume();
try {
  if (job.release !== null) await publish(job.release);
  for (const name of job.scenarios) await runScenario(name);
} catch (error) {
  countFailure(score, "the scenarios run", error);
}
await writeFile(job.scoreFile, JSON.stringify(score));
process.exit(0);

async function publish(release: BuiltImage): Promise<void> {
  await check(score, "the Sampan image is pushed to a Sampan", () =>
    pushImage(`oci:${release.layout}`, `${image.repository}:${image.tag}`, bootstrap),
  );
  const login = [`--username=${bootstrap.username}`, `--password=${bootstrap.password}`];
  await check(score, "the packaged chart is pushed to oci:// in a Sampan", () =>
    run("helm", ["push", release.chart, charts, ...login]),
  );
}

async function runScenario(name: string): Promise<void> {
  const cleanups: (() => Promise<unknown>)[] = [];
  const cluster = createCluster(name, (cleanup) => void cleanups.push(cleanup));
  const { namespace, kubectl } = cluster;
  try {
    await mkdir(cluster.folder);
    await kubectl("create", "namespace", namespace);
    await cluster.enforce("restricted");
    await waitFor("the default service account", () => kubectl("get", "serviceaccount/default"));
    const { scenario }: { scenario: Scenario } = await import(`./scenarios/${name}.js`);
    await scenario(cluster);
  } catch (error) {
    countFailure(score, name, error);
    console.log(indent(await describeNamespace(cluster)));
  }
  if (!job.keep || name !== job.scenarios.at(-1)) {
    cleanups.push(() => kubectl("delete", "namespace", namespace, timeout));
  }
  for (const cleanup of cleanups.reverse()) {
    await cleanup().catch((error: unknown) => countFailure(score, `${name}: cleanup`, error));
  }
}

function createCluster(scenario: string, atEnd: Cluster["atEnd"]): Cluster {
  const namespace = `${scenario}-${runId}`;
  const folder = join(files.folder, namespace);
  const kube = createKubectl(namespace);
  const helm = (...args: string[]) => run("helm", [`--namespace=${namespace}`, ...args]);
  return {
    ...kube,
    folder,
    nodes: [clusterNode(nodes[0]), clusterNode(nodes[1])],
    bootstrap,
    image,
    chart,
    busyboxImage,
    authority: files.authority,
    atEnd,
    helm,
    skopeo,
    check: (name, body) => check(score, `${scenario}: ${name}`, body),
    async enforce(level) {
      const label = `pod-security.kubernetes.io/enforce=${level}`;
      await kube.kubectl("label", "--overwrite", "namespace", namespace, label);
    },
    async installChart(release, values = {}, ...flags) {
      const registry = { settings: { advisoryFeed: "off" } };
      const defaults = join(folder, "default-values.json");
      const given = join(folder, `${release}-values.json`);
      await writeFile(defaults, JSON.stringify({ image, registry }));
      await writeFile(given, JSON.stringify(values));
      const options = [`--values=${defaults}`, `--values=${given}`, "--wait", timeout, ...flags];
      return await helm("upgrade", "--install", release, chart, ...options);
    },
    sampan: ({ url, username, password }, ...args) =>
      run(process.execPath, [sampanProgram(), ...args], {
        environment: { SAMPAN_URL: url, SAMPAN_USER: username, SAMPAN_PASSWORD: password },
      }),
    createImage: ({ randomBytes: size = 1024 } = {}) => createImage(folder, { size }),
    async createTlsSecret(name, hosts) {
      const { certificate, key } = await issueServerCertificate(files, hosts);
      await kube.kubectl("create", "secret", "tls", name, `--cert=${certificate}`, `--key=${key}`);
    },
    startLazyNode: () => startLazyNode(files, folder, atEnd),
    startS3: () => startS3(folder, atEnd),
  };
}

function clusterNode({ name, address, zone }: NodeLayout): ClusterNode {
  return { name, address, zone, run: (...command) => runOnNode(files, name, command) };
}
