// What a scenario gets from the suite. A scenario runs inside the cluster's network, so `fetch` and
// every program that it starts reach nodes, pods, Services and their DNS names, and nothing else.

import type { CommandOptions, CommandResult } from "../../harness/command.ts";

/** Runs its checks in order with `cluster.check`. */
export type Scenario = (cluster: Cluster) => Promise<void>;

export interface Cluster extends Kubectl {
  /** An empty directory for the scenario. */
  readonly folder: string;
  /** `node-1` in `zone-a` and `node-2` in `zone-b`. */
  readonly nodes: readonly [ClusterNode, ClusterNode];
  /** A Sampan outside Kubernetes, with TLS. Its project `library` is public. */
  readonly bootstrap: Bootstrap;
  /** The Sampan image, in the bootstrap registry. */
  readonly image: { readonly repository: string; readonly tag: string };
  /** The `oci://` reference of the chart, in the bootstrap registry. */
  readonly chart: string;
  /** A public image with busybox's commands in /bin. */
  readonly busyboxImage: string;
  /** The PEM file of the CA that the nodes, helm, skopeo and `fetch` trust. */
  readonly authority: string;
  /**
   * Prints one result line. A failure also prints the pods, events and logs of the namespace, and
   * ends the scenario, because later checks build on earlier ones.
   */
  check<T>(name: string, body: () => Promise<T>): Promise<T>;
  /** Registers a cleanup. Cleanups run in reverse order, also after a failure. */
  atEnd(cleanup: () => Promise<unknown>): void;
  /** Sets the Pod Security level that the namespace enforces. It starts as `restricted`. */
  enforce(level: "restricted" | "baseline" | "privileged"): Promise<void>;
  /** Runs helm in the scenario's namespace. */
  helm(...args: string[]): Promise<string>;
  /** Runs `helm upgrade --install --wait` from `oci://`, with the image and no advisory feed. */
  installChart(release: string, values?: object, ...flags: string[]): Promise<string>;
  skopeo(...args: string[]): Promise<string>;
  /** Runs the `sampan` command against a registry. */
  sampan(login: Login, ...args: string[]): Promise<string>;
  /** Writes an OCI layout with the tag `v1`: busybox and a layer of unique random bytes. */
  createImage(options?: { readonly randomBytes?: number }): Promise<TestLayout>;
  /** Creates a `kubernetes.io/tls` Secret for DNS names and IP addresses, issued by `authority`. */
  createTlsSecret(name: string, hosts: readonly string[]): Promise<void>;
  /** Boots a third node, with containerd 2 and stargz-snapshotter, until the scenario ends. */
  startLazyNode(): Promise<LazyNode>;
  /** Starts SeaweedFS with one empty bucket, until the scenario ends. Pods and nodes reach it. */
  startS3(): Promise<S3Bucket>;
}

/** Every call uses the scenario's own namespace, which is deleted when the scenario ends. */
export interface Kubectl {
  readonly namespace: string;
  kubectl(...args: string[]): Promise<string>;
  tryKubectl(args: readonly string[], options?: CommandOptions): Promise<CommandResult>;
  apply(...manifests: object[]): Promise<void>;
  /** Parses the output of `kubectl get ARGS --output json`. */
  get<T>(...args: string[]): Promise<T>;
  pods(labelSelector?: string): Promise<Pod[]>;
  /** Returns the decoded entries of a Secret. */
  readSecret(name: string): Promise<Record<string, string>>;
  createPullSecret(name: string, host: string, username: string, password: string): Promise<void>;
  /** Runs a `restricted` pod until it exits or its image cannot be pulled, and then deletes it. */
  runPod(options: PodOptions): Promise<PodOutcome>;
}

export interface ClusterNode {
  readonly name: string;
  readonly address: string;
  readonly zone: string;
  /** Runs a command as root on the node, with the node's own /etc, /run, /var/lib and network. */
  run(command: string, ...args: string[]): Promise<string>;
}

export type LazyService = "stargz" | "containerd" | "kubelet" | "agent" | "watch-layers";

export interface LazyNode extends ClusterNode {
  sampan(...args: string[]): Promise<string>;
  /** An enabled service runs, and starts again when it exits and at each boot. */
  enable(...services: LazyService[]): Promise<void>;
  disable(service: LazyService): Promise<void>;
  /** Resolves when the old processes have exited. */
  restart(...services: LazyService[]): Promise<void>;
  log(service: LazyService): Promise<string>;
  /** Kills every process, drops every mount and /run, and boots from the same disk. */
  reboot(): Promise<void>;
  /** Restarts the agent and its supernode, which then remember no permission. */
  restartSwarm(): Promise<void>;
}

export interface Login {
  readonly url: string;
  readonly username: string;
  readonly password: string;
}

export interface Bootstrap extends Login {
  /** As in image references. Nodes and pods resolve it. */
  readonly host: string;
  readonly metricsUrl: string;
}

export interface TestLayout {
  /** The source for `skopeo copy`, as in `oci:PATH:v1`. */
  readonly source: string;
  readonly digest: string;
  /** The content of the image's file /id, which its default command prints. */
  readonly id: string;
}

export interface S3Bucket {
  /** Plain HTTP, with path-style addressing. */
  readonly endpoint: string;
  readonly bucket: string;
  readonly region: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

export interface PodOptions {
  /** Always pulled, even if the node has it. */
  readonly image: string;
  readonly command?: readonly string[];
  readonly node?: string;
  readonly pullSecret?: string;
}

export interface PodOutcome {
  readonly status: "succeeded" | "failed" | "not pulled";
  /** The pod's log, or the kubelet's message about the pull. */
  readonly output: string;
}

export interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly deletionTimestamp?: string;
  };
  readonly spec: { readonly nodeName?: string };
  readonly status: {
    readonly phase: string;
    readonly podIP?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly containerStatuses?: readonly {
      readonly restartCount: number;
      readonly state: { readonly waiting?: { readonly reason: string; readonly message?: string } };
    }[];
  };
}
