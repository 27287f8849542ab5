// The interface by which a feature of the store adds workloads, faults and checks to the cluster
// simulation. The list of features is in features.ts.

import type { Random } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { Count } from "../count.ts";
import type { Faults } from "../faults/faults.ts";
import type { NodeTarget } from "../kv-node/target.ts";
import type { Client, Workload } from "../workloads/workload.ts";
import type { ClusterWire } from "./cluster-wire.ts";
import type { DiskSpace } from "./disk-space.ts";
import type { Network } from "./network.ts";
import type { PdMembers } from "./pd-members.ts";
import type { ClusterSettings } from "./settings.ts";
import type { Stores } from "./stores.ts";
import type { Check } from "./without.ts";

export interface SimulatedCluster {
  readonly world: SimulatedWorld;
  /** The feature's own random stream, so that its draws do not shift those of the others. */
  readonly random: Random;
  readonly settings: ClusterSettings;
  readonly network: Network;
  readonly wire: ClusterWire;
  readonly pd: PdMembers;
  readonly stores: Stores;
  readonly space: DiskSpace;
  readonly faults: Faults;
  readonly operations: Count;
  /** The safeguard that is disabled, or null. */
  readonly without: Check | null;
  readonly problem: (text: string) => void;
}

/** The members are listed in the order of their use. */
export interface ClusterFeature {
  /** Clients run these among the standard workloads. */
  readonly workloads?: readonly Workload<NodeTarget>[];
  /** Called before the faults and garbage collection begin. */
  setUp?(): Promise<void>;
  /** Starts background work, and schedules faults within `durationMs`. `client` is never killed. */
  start?(client: Client<NodeTarget>, durationMs: number): void;
  /** The age of the transaction that the feature's own client is running, or 0. */
  transactionAgeMs?(): number;
  /** Called when the faults have ended. Resolves when the background work has stopped. */
  stop?(): Promise<void>;
  /** Polled after the clients have stopped, until it returns null. */
  findDivergence?(): Promise<string | null>;
  /** Called once the cluster has converged. Returns the invariant violations. */
  check?(client: Client<NodeTarget>): Promise<readonly string[]>;
}

/** Called when the first stores are up. Returns null if this seed does not use the feature. */
export type CreateFeature = (cluster: SimulatedCluster) => ClusterFeature | null;
