// The addresses and files of a cluster. Each cluster has its own network namespaces, so all clusters
// use the same addresses.

import { join } from "node:path";
import type { Bootstrap } from "../scenario.ts";

/** The address of the control plane, cluster DNS, the bootstrap registry and the scenarios. */
export const controlAddress = "192.168.77.1";
export const apiUrl = `https://${controlAddress}:6443`;
export const podRange = "10.244.0.0/16";
export const serviceRange = "10.96.0.0/16";
export const apiServiceAddress = "10.96.0.1";

export interface NodeLayout {
  readonly name: string;
  readonly address: string;
  readonly zone: string;
  readonly podRange: string;
}

export const nodes = [
  { name: "node-1", address: "192.168.77.11", zone: "zone-a", podRange: "10.244.1.0/24" },
  { name: "node-2", address: "192.168.77.12", zone: "zone-b", podRange: "10.244.2.0/24" },
] as const satisfies readonly NodeLayout[];

/** It joins the cluster only for the scenario of lazy pulls. */
export const lazyNode: NodeLayout = {
  name: "node-3",
  address: "192.168.77.13",
  zone: "zone-a",
  podRange: "10.244.3.0/24",
};
export const allNodes: readonly NodeLayout[] = [...nodes, lazyNode];

export const bootstrapName = "bootstrap.test";
export const bootstrap: Bootstrap = {
  host: bootstrapName,
  url: `https://${bootstrapName}`,
  username: "admin",
  password: "bootstrap-registry-password",
  metricsUrl: "http://127.0.0.1:8081/metrics",
};
export const pauseImage = `${bootstrap.host}/library/pause:v1`;
export const busyboxImage = `${bootstrap.host}/library/busybox:v1`;

export const hostsFile = [
  "127.0.0.1 localhost",
  `${controlAddress} ${bootstrapName}`,
  ...allNodes.map((node) => `${node.address} ${node.name}`),
  "",
].join("\n");

export interface ClusterFiles {
  readonly folder: string;
  /** A script that runs its arguments inside the cluster's namespaces. */
  readonly enter: string;
  readonly kubeconfig: string;
  readonly certificates: string;
  readonly authority: string;
  log(program: string): string;
  node(name: string): string;
}

export function clusterFiles(folder: string): ClusterFiles {
  return {
    folder,
    enter: join(folder, "enter"),
    kubeconfig: join(folder, "kubeconfig"),
    certificates: join(folder, "certificates"),
    authority: join(folder, "certificates", "root.pem"),
    log: (program) => join(folder, `${program}.log`),
    node: (name) => join(folder, name),
  };
}
