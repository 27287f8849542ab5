// The key-value workloads and their clients, exported for tests against real nodes.

export { Count } from "../count.ts";
export { type Client, startClients, type Workload } from "../workloads/workload.ts";
export { type NodeTarget, openTarget, type TargetOptions } from "./target.ts";
export { Unanswered } from "./wire.ts";
export { createNodeWorkloads } from "./workloads.ts";
