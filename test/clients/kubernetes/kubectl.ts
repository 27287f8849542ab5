// kubectl for one namespace.

import { randomBytes } from "node:crypto";
import { run, tryRun } from "../../harness/command.ts";
import type { Kubectl, Pod, PodOptions, PodOutcome } from "./scenario.ts";
import { waitFor } from "./wait.ts";

const logLinesMax = 40;
const eventsMax = 30;

export function createKubectl(namespace: string): Kubectl {
  const scope = `--namespace=${namespace}`;
  const self: Kubectl = {
    namespace,
    kubectl: (...args) => run("kubectl", [scope, ...args]),
    tryKubectl: (args, options) => tryRun("kubectl", [scope, ...args], options),
    async apply(...items) {
      const input = JSON.stringify({ apiVersion: "v1", kind: "List", items });
      await run("kubectl", [scope, "apply", "--filename=-"], { input });
    },
    get: async (...args) => JSON.parse(await self.kubectl("get", ...args, "--output=json")),
    pods: async (selector = "") =>
      (await self.get<{ items: Pod[] }>("pods", `--selector=${selector}`)).items,
    async readSecret(name) {
      const { data = {} } = await self.get<{ data?: Record<string, string> }>("secret", name);
      const decode = (value: string) => Buffer.from(value, "base64").toString();
      return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, decode(value)]));
    },
    async createPullSecret(name, host, username, password) {
      const config = { auths: { [host]: { username, password } } };
      await self.apply({
        apiVersion: "v1",
        kind: "Secret",
        metadata: { name },
        type: "kubernetes.io/dockerconfigjson",
        stringData: { ".dockerconfigjson": JSON.stringify(config) },
      });
    },
    runPod: (options) => runPod(self, options),
  };
  return self;
}

/** A pod that is being deleted does not count as ready. */
export function isReady({ metadata, status }: Pod): boolean {
  const ready = status.conditions?.find((condition) => condition.type === "Ready");
  return ready?.status === "True" && metadata.deletionTimestamp === undefined;
}

/** Returns the pods, the latest events and the end of each container's log, to explain a failure. */
export async function describeNamespace(kube: Kubectl): Promise<string> {
  const output = async (...args: string[]) => {
    const { stdout, stderr } = await kube.tryKubectl([...args, "--request-timeout=30s"]);
    return `${stdout}${stderr}`.trimEnd();
  };
  const events = await output("events");
  const parts = [
    await output("get", "pods,persistentvolumeclaims", "--output=wide"),
    events.split("\n").slice(-eventsMax).join("\n"),
  ];
  for (const { metadata, status } of await kube.pods()) {
    const logs = ["logs", metadata.name, "--all-containers", "--ignore-errors"];
    const tail = `--tail=${logLinesMax}`;
    if (status.containerStatuses?.some((container) => container.restartCount > 0)) {
      parts.push(`previous log of ${metadata.name}:\n${await output(...logs, tail, "--previous")}`);
    }
    parts.push(`log of ${metadata.name}:\n${await output(...logs, tail)}`);
  }
  return parts.join("\n\n");
}

async function runPod(kube: Kubectl, options: PodOptions): Promise<PodOutcome> {
  const name = `run-${randomBytes(4).toString("hex")}`;
  await kube.apply(restrictedPod(name, options));
  const outcome = await waitFor(`pod ${name} to end`, async (): Promise<PodOutcome | null> => {
    const { status } = await kube.get<Pod>("pod", name);
    const waiting = status.containerStatuses?.[0]?.state.waiting;
    if (waiting?.reason === "ErrImagePull" || waiting?.reason === "ImagePullBackOff") {
      return { status: "not pulled", output: waiting.message ?? "" };
    }
    if (status.phase !== "Succeeded" && status.phase !== "Failed") return null;
    const output = await kube.kubectl("logs", name);
    return { status: status.phase === "Succeeded" ? "succeeded" : "failed", output };
  });
  await kube.kubectl("delete", "pod", name);
  return outcome;
}

export function restrictedPod(
  name: string,
  { image, command, node, pullSecret }: PodOptions,
  restartPolicy: "Never" | "Always" = "Never",
): object {
  const securityContext = {
    runAsNonRoot: true,
    runAsUser: 65532,
    allowPrivilegeEscalation: false,
    capabilities: { drop: ["ALL"] },
    seccompProfile: { type: "RuntimeDefault" },
  };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name },
    spec: {
      nodeName: node,
      restartPolicy,
      terminationGracePeriodSeconds: 1,
      imagePullSecrets: pullSecret === undefined ? [] : [{ name: pullSecret }],
      containers: [{ name: "main", image, command, imagePullPolicy: "Always", securityContext }],
    },
  };
}
