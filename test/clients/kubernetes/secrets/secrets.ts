// Checks on a real API server that the chart's generated Secrets are created once, and that they survive
// each way to deploy, upgrade and roll back.

import assert from "node:assert/strict";
import { join } from "node:path";
import { run } from "../../../harness/command.ts";
import { root } from "../../../harness/root.ts";
import { generatedSecrets, type Manifest, parseManifests } from "../../chart/manifests.ts";
import type { Bench, Check, Client } from "../../client.ts";
import { helm } from "../../registry/helm.ts";
import { releasedNeed } from "../../swarm/released.ts";
import { kubernetesNeed, kubernetesPrograms } from "../tools.ts";
import { kubectlProgram, type Namespace, startApiServer } from "./api-server.ts";

export const chartSecrets: Client = {
  name: "chart-secrets",
  needs: [...helm.needs, kubernetesNeed],
  needsRoot: false,
  onlyWay: "http",
  mayBeMissing: true,
  notInShortRun: true,
  prepare,
};

const chart = join(root, "charts/sampan");
const values = "--set=image.repository=r.test/sampan,kv.enabled=true,p2p.enabled=true";
const selector = "--selector=app.kubernetes.io/instance=sampan";
const helms = { "Helm 3": "helm", "Helm 4": join(kubernetesPrograms, "helm") };
const applies = {
  "client-side": [],
  "server-side": ["--server-side", "--force-conflicts", "--field-manager=argocd-controller"],
};

async function prepare(bench: Bench): Promise<readonly Check[]> {
  // This is the last chart that rendered the Secrets itself.
  const archive = join(bench.folder, "old.tar");
  const { version: commit } = releasedNeed("0.6.0");
  await run("git", ["-C", root, "archive", "--output", archive, commit, "charts/sampan"]);
  await run("tar", ["-xf", archive], { directory: bench.folder });
  const oldChart = join(bench.folder, "charts/sampan");
  const createNamespace = await startApiServer(bench);
  let count = 0;
  const check = (name: string, use: (namespace: Namespace) => Promise<void>): Check => ({
    name,
    run: async () => use(await createNamespace(`test-${count++}`)),
  });
  return [
    ...Object.entries(helms).flatMap(([name, program]) => [
      check(`creates Secrets once with ${name}`, (it) => installByHelm(it, program)),
      check(`keeps those of 0.6.0 with ${name}`, (it) => upgradeByHelm(it, program, oldChart)),
    ]),
    ...Object.entries(applies).map(([name, flags]) =>
      check(`keeps those of 0.6.0 in a ${name} sync that prunes`, async (namespace) => {
        await sync(namespace, oldChart, flags);
        await expectKept(namespace, [
          () => sync(namespace, chart, flags),
          () => sync(namespace, chart, flags),
        ]);
      }),
    ),
    check("keeps those of 0.6.0 with kubectl apply", (it) => upgradeByKubectl(it, oldChart)),
    check("lets Jobs race, and gives them no other Secret", raceJobs),
  ];
}

async function installByHelm(namespace: Namespace, program: string): Promise<void> {
  const helmDoes = helmIn(namespace, program);
  await helmDoes("install", "sampan", chart, values)();
  const secrets = await secretsIn(namespace);
  assert.deepEqual(
    new Map(secrets.map(({ metadata, data = {} }) => [metadata.name, Object.keys(data)])),
    generatedSecrets(await render(namespace, chart)),
  );
  const hooks = "--selector=app.kubernetes.io/component=secrets";
  assert.equal(await namespace.kubectl("get", "jobs,roles,rolebindings,sa", hooks, "-oname"), "");
  const password = atob(fieldOf(secrets, "sampan-registry", "admin-password"));
  await expectKept(namespace, [
    helmDoes("upgrade", "sampan", chart, values, `--set-string=registry.adminPassword=${password}`),
    helmDoes("rollback", "sampan", "1"),
    helmDoes("uninstall", "sampan"),
    helmDoes("install", "sampan", chart, values),
  ]);
}

async function upgradeByHelm(namespace: Namespace, program: string, old: string): Promise<void> {
  const helmDoes = helmIn(namespace, program);
  await helmDoes("install", "sampan", old, values)();
  await expectKept(namespace, [
    helmDoes("upgrade", "sampan", chart, "--reuse-values"),
    helmDoes("rollback", "sampan", "1"),
    helmDoes("upgrade", "sampan", chart, values, "--no-hooks"),
    // A Secret that was replaced by hand is in the last manifest, but lacks Helm's annotations.
    () => namespace.kubectl("annotate", "secret", "sampan-p2p-keys", "meta.helm.sh/release-name-"),
    helmDoes("upgrade", "sampan", chart, values),
  ]);
}

async function upgradeByKubectl(namespace: Namespace, old: string): Promise<void> {
  const applyAll = async (from: string, flags: readonly string[], ...args: string[]) => {
    await apply(namespace, await render(namespace, from, ...args), flags);
    await namespace.runJobs();
  };
  await applyAll(old, []);
  await expectKept(namespace, [
    () => applyAll(chart, []),
    // Another image changes the Job, which still exists.
    () =>
      applyAll(
        chart,
        ["--prune", "--prune-allowlist=core/v1/Secret", selector],
        "--set=image.tag=next",
      ),
  ]);
}

async function raceJobs(namespace: Namespace): Promise<void> {
  const hooks = (await render(namespace, chart)).filter(isHook);
  await apply(namespace, hooks, []);
  const job = hooks.find(({ kind }) => kind === "Job") ?? assert.fail("there is no Job");
  const logs = await Promise.all([1, 2, 3].map(() => namespace.runPod(job)));
  assert.equal(logs.join("").match(/^created/gm)?.length, 5, logs.join(""));
  const as = `--as=system:serviceaccount:${namespace.name}:sampan-secrets`;
  for (const args of [
    ["get", "secret", "other"],
    ["get", "secrets"],
    ["create", "secret", "generic", "other"],
    ["delete", "secret", "sampan-registry"],
  ]) {
    await assert.rejects(namespace.kubectl(...args, as), /forbidden/);
  }
}

/** Follows the order of Argo CD: PreSync hooks, pruning unless the object forbids it, and then the rest. */
async function sync(namespace: Namespace, from: string, flags: readonly string[]): Promise<void> {
  const manifests = await render(namespace, from);
  const hooks = manifests.filter(isHook);
  if (hooks.length > 0) await apply(namespace, hooks, flags);
  await namespace.runJobs();
  for (const { metadata } of await secretsIn(namespace)) {
    const options = metadata.annotations?.["argocd.argoproj.io/sync-options"]?.split(",");
    const isWanted = manifests.some(
      (it) => it.kind === "Secret" && it.metadata.name === metadata.name,
    );
    if (isWanted || options?.includes("Prune=false")) continue;
    await namespace.kubectl("delete", "secret", metadata.name);
  }
  await apply(
    namespace,
    manifests.filter((it) => !isHook(it)),
    flags,
  );
  await namespace.kubectl("delete", "jobs", "--all");
}

/** Asserts after each step that all earlier Secrets are the same objects, with the same data. */
async function expectKept(
  namespace: Namespace,
  steps: readonly (() => Promise<unknown>)[],
): Promise<void> {
  const output = '--output=jsonpath={range .items[*]}{.metadata.uid} {.data}{"\\n"}{end}';
  const read = async () =>
    new Set((await namespace.kubectl("get", "secrets", selector, output)).match(/^\S+ \{".+\}$/gm));
  let before = await read();
  for (const [index, step] of steps.entries()) {
    await step();
    // An upgrade from 0.6.0 adds the control token to its four Secrets.
    const after = await read();
    assert.ok(before.size >= 4 && after.isSupersetOf(before), `step ${index + 1} changed a Secret`);
    assert.equal(after.size, 5);
    before = after;
  }
}

function helmIn(namespace: Namespace, program: string) {
  return (...args: string[]) =>
    () =>
      namespace.whileRunningJobs(namespace.run(program, args));
}

async function render(namespace: Namespace, from: string, ...args: string[]): Promise<Manifest[]> {
  const template = ["template", "sampan", from, "--kube-version=1.34.0", values, ...args];
  return parseManifests(await namespace.run("helm", template));
}

function apply(namespace: Namespace, items: readonly Manifest[], flags: readonly string[]) {
  const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  return namespace.run(kubectlProgram, ["apply", "--filename=-", ...flags], list);
}

async function secretsIn(namespace: Namespace): Promise<Manifest[]> {
  return JSON.parse(await namespace.kubectl("get", "secrets", selector, "--output=json")).items;
}

function fieldOf(secrets: readonly Manifest[], name: string, key: string): string {
  return secrets.find(({ metadata }) => metadata.name === name)?.data?.[key] ?? "";
}

function isHook({ metadata }: Manifest): boolean {
  return metadata.annotations?.["helm.sh/hook"] !== undefined;
}
