// `sampan kv pod-labels`: finds the zone and node of a store's pod in Kubernetes.
//
// A pod cannot read its node's labels without a cluster-wide role. Kubernetes copies the zone into
// the EndpointSlices of the pod's Service, though, and reading those needs only a namespaced role.

import { readFile, writeFile } from "node:fs/promises";
import { isIPv6 } from "node:net";
import { join } from "node:path";
import { errorMessage, IoError } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { HttpClient } from "@sampan/oci/remote";
import type { Command } from "commander";
import { CommandFailure } from "../failure.ts";
import type { Terminal } from "../terminal.ts";

interface PodLabelsOptions {
  readonly service: string;
  readonly pod: string;
  readonly output: string;
}

interface Endpoint {
  readonly targetRef?: { readonly uid?: string };
  readonly nodeName?: string;
  readonly zone?: string;
}

const serviceAccountPath = "var/run/secrets/kubernetes.io/serviceaccount";
const stallMs = 10_000;
const retryMs = 500;
const waitMsMax = 120_000;
const responseBytesMax = 8 * 1024 * 1024;
/** A node's name may be longer than a label's value. */
const labelLengthMax = 64;

export function addPodLabels(kv: Command, terminal: Terminal): void {
  kv.command("pod-labels")
    .summary("find a store's zone and node in Kubernetes")
    .description(
      "Write a configuration file that labels a store with the zone and node of its " +
        "Kubernetes pod. Run it in an init container whose service account may list " +
        "EndpointSlices in its namespace.",
    )
    .requiredOption("--service <NAME>", "a Service that selects the pod")
    .requiredOption("--pod <UID>", "the pod's metadata.uid")
    .requiredOption("--output <FILE>", "file to write, for `sampan serve kv --config`")
    .addHelpText(
      "after",
      "\nExamples:\n  sampan kv pod-labels --service stores --pod $POD_UID --output /tmp/kv.yaml",
    )
    .action((options: PodLabelsOptions) => writePodLabels(terminal, options));
}

async function writePodLabels(terminal: Terminal, options: PodLabelsOptions): Promise<void> {
  try {
    const { nodeName, zone } = await findEndpoint(terminal, options);
    const labels = Object.entries({ zone, host: nodeName }).flatMap(([key, value]) =>
      value ? [`${key}=${value.slice(0, labelLengthMax)}`] : [],
    );
    const setting = `labels: ${JSON.stringify(labels.join(",") || "none")}\n`;
    await writeFile(options.output, setting);
    terminal.out(setting);
  } catch (error) {
    throw new CommandFailure(`cannot label the store: ${errorMessage(error)}`);
  }
}

/** Waits for the pod's endpoint, which appears shortly after the pod has an IP address. */
async function findEndpoint(
  terminal: Terminal,
  { pod, service }: PodLabelsOptions,
): Promise<Endpoint> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = terminal.environment;
  if (!host || !port) {
    throw new IoError("refused", "KUBERNETES_SERVICE_HOST is not set; run this command in a pod");
  }
  const read = async (name: string) =>
    (await readFile(join(terminal.root ?? "/", serviceAccountPath, name), "utf8")).trim();
  const url = new URL(`https://${isIPv6(host) ? `[${host}]` : host}:${port}`);
  url.pathname = `/apis/discovery.k8s.io/v1/namespaces/${await read("namespace")}/endpointslices`;
  url.searchParams.set("labelSelector", `kubernetes.io/service-name=${service}`);
  const token = await read("token");
  const { createNodeEnv } = await import("@sampan/env/node");
  const { createHttpClient } = await import("@sampan/oci/remote");
  const env = createNodeEnv({ service: "kv", log: { level: "error", format: "pretty" } });
  const http = createHttpClient(env, { stallMs, connectionsMax: 1, ca: await read("ca.crt") });
  const signal = terminal.stopSignal();
  const deadlineMs = env.clock.monotonic() + waitMsMax;
  let reason = "";
  try {
    do {
      const before = reason;
      try {
        const endpoints = await listEndpoints(http, url, token);
        // An endpoint with the pod's name may still belong to its predecessor on another node.
        const own = endpoints.find(({ targetRef }) => targetRef?.uid === pod);
        if (own !== undefined) return own;
        reason = `Service ${service} does not list this pod`;
      } catch (error) {
        if (!(error instanceof IoError)) throw error;
        reason = error.message;
      }
      if (reason !== before) terminal.err(`${reason}; retrying\n`);
    } while (
      env.clock.monotonic() < deadlineMs &&
      (await sleepUnlessAborted(env.clock, retryMs, signal))
    );
    throw new IoError("unavailable", reason);
  } finally {
    http.close();
  }
}

async function listEndpoints(http: HttpClient, url: URL, token: string): Promise<Endpoint[]> {
  const headers = { authorization: `Bearer ${token}`, accept: "application/json" };
  const response = await http.send({ method: "GET", url, headers, repeatable: true });
  if (response.status !== 200) {
    response.discard();
    const remedy = response.status === 403 ? ": allow the pod to list endpointslices" : "";
    throw new IoError("refused", `the Kubernetes API returned ${response.status}${remedy}`);
  }
  const text = Buffer.from(await response.bytes(responseBytesMax)).toString();
  const list: { readonly items: readonly { readonly endpoints?: Endpoint[] | null }[] } =
    JSON.parse(text);
  return list.items.flatMap(({ endpoints }) => endpoints ?? []);
}
