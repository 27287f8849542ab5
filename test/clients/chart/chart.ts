// Sampan's own Helm chart, without a cluster: lints it and checks what it renders from each file in
// values/. The kubernetes suite installs it.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expectRefusal, run } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import type { Bench, Check, Client } from "../client.ts";
import { helm } from "../registry/helm.ts";
import { createCommandCheck, variablesOf } from "./commands.ts";
import { runConfigurationJob } from "./configuration-job.ts";
import {
  fieldsNamed,
  generatedSecrets,
  type Manifest,
  parseManifests,
  titleOf,
  workloadsOf,
} from "./manifests.ts";
import { securityProblems } from "./pod-security.ts";
import { referenceProblems } from "./references.ts";
import { refusals } from "./refusals.ts";
import { reporterChecks } from "./reporter-checks.ts";
import { checkScheduling } from "./scheduling.ts";
import { secretChecks } from "./secret-checks.ts";

export const chart: Client = {
  name: "chart",
  needs: helm.needs,
  needsRoot: false,
  onlyWay: "http",
  prepare,
};

const chartFolder = join(root, "charts/sampan");
const valuesFolder = join(root, "test/clients/chart/values");
const common = [chartFolder, "--kube-version=1.34.0", "--set=image.repository=r.test/sampan"];

/** The longest name that Helm allows. */
const longRelease = "1.".padEnd(53, "x");

async function prepare({ folder, atEnd }: Bench): Promise<readonly Check[]> {
  const environment = {
    HELM_CACHE_HOME: folder,
    HELM_CONFIG_HOME: folder,
    HELM_DATA_HOME: folder,
    KUBECONFIG: join(folder, "none"),
  };
  const render = async (release: string, ...args: string[]) =>
    parseManifests(await run("helm", ["template", release, ...common, ...args], { environment }));
  const commandProblems = createCommandCheck();
  const problemsOf = async (manifests: readonly Manifest[]) => [
    ...securityProblems(manifests),
    ...referenceProblems(manifests),
    ...(await commandProblems(manifests)),
  ];
  const valuesOf = (file: string): string => `--values=${join(valuesFolder, file)}`;

  return [
    ...readdirSync(valuesFolder).map((file) => ({
      name: `passes lint and renders sound manifests from ${file}`,
      run: async () => {
        await run("helm", ["lint", "--strict", ...common, valuesOf(file)], { environment });
        const manifests = await render("sampan", valuesOf(file));
        assert.deepEqual(await problemsOf(manifests), []);
        expectations[file]?.(manifests);
      },
    })),
    {
      name: "renders a Job whose commands apply the configuration to a registry",
      run: async () =>
        runConfigurationJob(await render("sampan", valuesOf("configuration.yaml")), {
          folder,
          atEnd,
        }),
    },
    {
      name: "refuses to start a registry on other storage than it was installed with",
      run: async () => runStorageCheck(await render("sampan")),
    },
    {
      name: "renders valid names for any release name",
      run: async () => {
        const manifests = await render(longRelease, valuesOf("everything.yaml"));
        assert.deepEqual(await problemsOf(manifests), []);
      },
    },
    {
      name: "puts every object in the release's namespace",
      run: async () => {
        const manifests = await render("sampan", valuesOf("everything.yaml"), "--namespace=n");
        const isMisplaced = ({ kind, metadata }: Manifest) =>
          metadata.namespace !== (kind.startsWith("ClusterRole") ? undefined : "n");
        assert.deepEqual(manifests.filter(isMisplaced).map(titleOf), []);
      },
    },
    {
      name: "schedules every pod only where the image can run",
      run: () =>
        checkScheduling((...args) => render("sampan", valuesOf("everything.yaml"), ...args)),
    },
    ...secretChecks((...args) => render("sampan", ...args), valuesOf("everything.yaml"), folder),
    ...reporterChecks((...args) => render("sampan", ...args)),
    {
      name: "starts an agent beside the old one, unless surge is off",
      run: async () => {
        const updateOf = async (values: string) => {
          const p2p = "p2p.enabled=true,p2p.agent.exposeMetrics=true,p2p.agent.maxUnavailable=3";
          const manifests = await render("sampan", `--set=${p2p},${values}`);
          assert.deepEqual(await problemsOf(manifests), []);
          const agents = manifests.find(({ kind }) => kind === "DaemonSet");
          // The scheduler keeps two pods that declare the same port off one node.
          assert.deepEqual(fieldsNamed("containerPort", agents), []);
          return fieldsNamed("rollingUpdate", agents);
        };
        for (const values of ["p2p.agent.surge=true", "p2p.agent.surge=null"]) {
          assert.deepEqual(await updateOf(values), [{ maxSurge: 3, maxUnavailable: 0 }]);
        }
        assert.deepEqual(await updateOf("p2p.agent.surge=false"), [{ maxUnavailable: 3 }]);
      },
    },
    {
      name: "runs the agent as the chosen user, who is given the data",
      run: async () => {
        for (const [value, user] of [
          ["1874000001", 1874000001],
          ["null", 65532],
        ] as const) {
          const values = `--set=p2p.enabled=true,p2p.agent.runAsUser=${value}`;
          const agents = (await render("sampan", values)).find(({ kind }) => kind === "DaemonSet");
          assert.deepEqual(new Set(fieldsNamed("runAsUser", agents)), new Set([0, user]));
          assert.match(JSON.stringify(agents), RegExp(`lchownSync\\(name, ${user},`));
        }
      },
    },
    {
      name: "lets a store without a memory limit plan from its request",
      run: async () => {
        for (const [value, planned] of [
          ["resources.requests.memory=1.5Gi", "1536MiB"],
          ["resources.requests.memory=64M", "128MiB"],
          ["resources.limits.memory=2Gi", undefined],
          ["settings.memoryLimit=3GiB", "3GiB"],
        ]) {
          const text = JSON.stringify(
            await render("sampan", `--set=kv.enabled=true,kv.store.${value}`),
          );
          assert.equal(/"SAMPAN_MEMORY_LIMIT","value":"(\w+)"/.exec(text)?.[1], planned, value);
        }
      },
    },
    {
      name: "gives each store of a pod its ports, and scrapes them all",
      run: async () => {
        const values = "kv.enabled=true,metrics.serviceMonitor.enabled=true,kv.store.perPod=";
        const manifests = await render("sampan", `--set=${values}3`);
        assert.deepEqual(await problemsOf(manifests), []);
        const stores = manifests.filter(({ metadata }) => metadata.name === "sampan-store");
        const ports = [20160, 20180, 20161, 20181, 20162, 20182];
        assert.deepEqual(fieldsNamed("containerPort", stores), ports);
        assert.match(JSON.stringify(stores), /"SAMPAN_STORES","value":"3"/);
        const monitor = manifests.find(({ kind }) => kind === "ServiceMonitor");
        assert.deepEqual(fieldsNamed("port", monitor), ["metrics", "metrics-2", "metrics-3"]);
        const reused = JSON.stringify(await render("sampan", `--set=${values}null`));
        assert.doesNotMatch(reused, /SAMPAN_STORES|metrics-2/);
      },
    },
    {
      name: "checks notice a privileged pod, a missing Secret and a wrong setting",
      run: async () => {
        const faults = [
          "podSecurityContext.runAsUser=0",
          "registry.existingSecret=absent",
          "registry.settings.zone=east",
          "registry.settings.gcGrace=soon",
        ];
        const problems = await problemsOf(await render("sampan", `--set=${faults.join(",")}`));
        for (const says of [/non-root/, /no Secret absent/, /SAMPAN_ZONE/, /SAMPAN_GC_GRACE/]) {
          assert.match(problems.join("\n"), says);
        }
      },
    },
    {
      name: `refuses ${refusals.length} sets of values that would lose data or be ignored`,
      run: async () => {
        for (const [values, says] of refusals) {
          const args = ["template", ...common, `--set=${values}`];
          await expectRefusal("helm", args, { environment, says });
        }
      },
    },
  ];
}

/** What some of the files in values/ must render, besides being sound. */
const expectations: Readonly<Record<string, (manifests: readonly Manifest[]) => void>> = {
  "default.yaml": (manifests) => {
    const kept = manifests.filter((it) => it.metadata.annotations?.["helm.sh/resource-policy"]);
    assert.deepEqual(
      kept.map(({ kind }) => kind),
      ["PersistentVolumeClaim"],
    );
    assert.deepEqual([...generatedSecrets(manifests).keys()], ["sampan-registry"]);
    assert.equal(registryOf(manifests).strategy, "Recreate");
    assert.deepEqual(fixedStorageOf(manifests), { storage: "store=embedded blobs=filesystem" });
    const pod = workloadsOf(manifests).find((it) => it.manifest.kind === "Deployment")?.pod;
    const namespace = { path: "namespace", fieldRef: { fieldPath: "metadata.namespace" } };
    const sources = [
      { configMap: { name: "kube-root-ca.crt", optional: true } },
      { downwardAPI: { items: [namespace] } },
    ];
    assert.deepEqual(
      pod?.volumes?.filter(({ name }) => name === "cluster"),
      [{ name: "cluster", projected: { sources } }],
    );
    assert.deepEqual(
      pod.containers[0]?.volumeMounts?.filter(({ name }) => name === "cluster"),
      [{ name: "cluster", mountPath: "/etc/sampan/cluster", readOnly: true }],
    );
  },
  "azure.yaml": (manifests) => {
    const { variables } = registryOf(manifests);
    assert.equal(variables["SAMPAN_BLOBS"], "azure://registry@images/eu");
    assert.equal(variables["SAMPAN_S3_CACHE_DISK"], "20GiB");
    assert.equal(variables["SAMPAN_BACKUP_TO"], "azure://registry@vault");
    assert.equal(variables["SAMPAN_BACKUP_AZURE_SAS_FILE"], "/etc/sampan/backup-azure/secret");
    assert.deepEqual(fieldsNamed("azure.workload.identity/use", manifests), ["true"]);
    assert.equal(fieldsNamed("azure.workload.identity/client-id", manifests).length, 1);
  },
  "node-port.yaml": (manifests) => {
    const { variables } = registryOf(manifests);
    assert.equal(variables["SAMPAN_TRUSTED_PROXIES"], "none");
    assert.ok(variables["SAMPAN_TLS_KEY"]);
    const exposed = manifests.flatMap(({ spec }) => (spec?.type === "NodePort" ? spec.ports : []));
    assert.deepEqual(exposed, [
      { name: "https", port: 443, targetPort: "registry", nodePort: 30443 },
    ]);
  },
  "everything.yaml": (manifests) => {
    const { variables, strategy } = registryOf(manifests);
    assert.equal(strategy, "RollingUpdate");
    assert.equal(variables["SAMPAN_EXTERNAL_URL"], "https://registry.example.com");
    assert.match(variables["SAMPAN_TRUSTED_PROXIES"] ?? "", /10\.0\.0\.0\/8/);
    assert.equal(variables["SAMPAN_PROXY_HOPS"], "1");
    assert.match(variables["SAMPAN_DEPLOYMENT_NAME"] ?? "", /^[\w-]+\/sampan$/);
    const policies = manifests.filter(({ kind }) => kind === "NetworkPolicy");
    assert.deepEqual(fieldsNamed("kubernetes.io/metadata.name", policies), ["proxies"]);
    assert.equal(variables["SAMPAN_TLS_KEY"], undefined);
    assert.ok(variables["SAMPAN_STORE_KEY"]);
    assert.match(
      variables["SAMPAN_SUPERNODE_URLS"] ?? "",
      /^http:\/\/sampan-supernode-0\.[^,]+:8003/,
    );
    const mounted = fieldsNamed<string>("secretName", manifests);
    assert.equal(mounted.filter((name) => name === "sampan-preheat").length, 2);
    assert.equal(mounted.filter((name) => name === "sampan-control").length, 2);
    const names = fieldsNamed<string>("name", manifests);
    assert.equal(names.filter((name) => name === "SAMPAN_CONTROL_TOKEN_FILE").length, 2);
    assert.ok(names.includes("SAMPAN_PREHEAT_MANAGES_NODES"));
    assert.ok(!fieldsNamed<string[]>("args", manifests).flat().includes("--prune"));
    assert.ok(manifests.every(({ kind }) => kind !== "PersistentVolumeClaim"));
  },
  "route.yaml": (manifests) => {
    const { variables } = registryOf(manifests);
    assert.equal(variables["SAMPAN_TRUSTED_PROXIES"], "10.1.0.0/24");
    assert.equal(variables["SAMPAN_PROXY_HOPS"], undefined);
    assert.equal(variables["SAMPAN_DEPLOYMENT_NAME"], "staging");
  },
  "postgres.yaml": (manifests) => {
    const { variables, strategy } = registryOf(manifests);
    assert.equal(strategy, "RollingUpdate");
    assert.equal(variables["SAMPAN_STORE"], "postgres://sampan@db:5432/registry?schema=eu");
    assert.ok(variables["SAMPAN_STORE_PASSWORD_FILE"]);
    assert.ok(variables["SAMPAN_STORE_CA"]);
    assert.deepEqual(fixedStorageOf(manifests), {
      storage: `store=external blobs=${variables["SAMPAN_BLOBS"]}`,
    });
    assert.equal(variables["SAMPAN_S3_CACHE_DISK"], "20GiB");
    const mounts = workloadsOf(manifests).flatMap((it) =>
      it.containers.flatMap((of) => of.volumeMounts ?? []),
    );
    assert.ok(mounts.some(({ mountPath }) => mountPath === variables["SAMPAN_S3_CACHE_DIRECTORY"]));
  },
  "p2p-alone.yaml": (manifests) => {
    const writers = workloadsOf(manifests)
      .flatMap(({ containers }) => containers)
      .filter((it) => it.volumeMounts?.some((at) => /^containerd/.test(at.name) && !at.readOnly));
    assert.deepEqual(
      writers.map(({ name }) => name),
      ["setup-containerd"],
    );
    // Otherwise the previous pod could end, and restore the files, before this one holds them.
    assert.ok(fieldsNamed<string[]>("args", writers).flat().includes("--ready=/run/setup/ready"));
    assert.deepEqual(fieldsNamed("command", fieldsNamed("startupProbe", writers)), [
      ["test", "-e", "/run/setup/ready"],
    ]);
  },
  "existing-secrets.yaml": (manifests) => {
    assert.ok(manifests.every(({ kind }) => kind !== "Secret" && kind !== "Job"));
    const { variables } = registryOf(manifests);
    assert.equal(variables["SAMPAN_S3_KMS_KEY_ID"], "alias/images");
    assert.equal(variables["SAMPAN_BACKUP_S3_ENCRYPTION"], "sse-s3");
    assert.equal(variables["SAMPAN_S3_REGION"], undefined);
  },
  "text.yaml": (manifests) => {
    const { variables, image } = registryOf(manifests);
    assert.equal(image, "r.test/sampan:20260131");
    assert.equal(variables["SAMPAN_BLOBS"], "s3://123456789012/2026");
    assert.equal(variables["SAMPAN_ADVISORY_FEED"], "off");
    assert.equal(variables["SAMPAN_S3_REGION"], "no");
    const secrets = manifests.flatMap((it) =>
      it.kind === "Secret" ? Object.values(it.data ?? {}) : [],
    );
    const decoded = secrets.map((value) => Buffer.from(value, "base64").toString());
    assert.deepEqual(decoded.sort(), ["123456789012", "87654321", `a: "b" #c {{ d }} $(E) é`]);
    const maps = ["labels", "annotations", "nodeSelector"].flatMap((name) =>
      fieldsNamed<object>(name, manifests),
    );
    const texts = [...maps.flatMap(Object.values), ...fieldsNamed("value", manifests)];
    assert.deepEqual(
      texts.filter((text) => typeof text !== "string"),
      [],
    );
  },
};

/** Returns what the API server will refuse to change. */
function fixedStorageOf(manifests: readonly Manifest[]) {
  const guard = manifests.find(({ metadata }) => metadata.name === "sampan-fixed-storage");
  assert.deepEqual(fieldsNamed("immutable", guard), [true]);
  return guard?.data;
}

function registryOf(manifests: readonly Manifest[]) {
  const workload = workloadsOf(manifests).find(
    (it) => it.manifest.metadata.name === "sampan-registry",
  );
  const container = workload?.pod.containers[0];
  assert.ok(workload !== undefined && container !== undefined, "there is no registry");
  const strategy = workload.manifest.spec?.strategy?.type;
  return { strategy, image: container.image, variables: variablesOf(container, "") };
}

async function runStorageCheck(manifests: readonly Manifest[]): Promise<void> {
  const containers = workloadsOf(manifests).flatMap((it) => it.containers);
  const check = containers.find(({ name }) => name === "check-storage");
  const args = check?.command?.slice(1) ?? assert.fail("there is no check");
  const wanted = check?.env?.find(({ name }) => name === "WANTED")?.value ?? "";
  const given = (fixed = "") => ({ environment: { FIXED: fixed, WANTED: wanted } });
  await run(process.execPath, args, given(fixedStorageOf(manifests)?.["storage"]));
  await run(process.execPath, args, given());
  const says = /installed with store=kv .* delete the ConfigMap sampan-fixed-storage/;
  await expectRefusal(process.execPath, args, {
    ...given("store=kv blobs=filesystem"),
    says,
  });
}
