// The sources of infrastructure status. The server implements them, because the registry imports
// neither the P2P code nor the cluster client.

import type { Result } from "@sampan/env";
import type {
  ApiKvStatus,
  ApiKvStore,
  ApiP2pDownload,
  ApiP2pNode,
  ApiP2pStatus,
} from "../../base/index.ts";
import type { HistorySources } from "./history-source.ts";
import type { RollOutSource } from "./roll-out-source.ts";
import type { StoreSource } from "./store-source.ts";

/** Reads the supernode in this process. The lists are empty if there is none. */
export interface P2pSource {
  status(): ApiP2pStatus;
  nodes(): readonly ApiP2pNode[];
  downloads(): readonly ApiP2pDownload[];
  /** Starts a rotation of the swarm's CA. The error is one line for the operator. */
  rotateCa?(revoke: boolean): Promise<Result<null, string>>;
}

/** The supernodes that run apart from the registry. */
export interface RemoteSupernodes {
  /** The origins of their preheat ports. */
  readonly urls: readonly string[];
  readToken(): Promise<string>;
  readonly readControlToken?: (() => Promise<string>) | undefined;
}

export interface KvReport {
  readonly status: ApiKvStatus;
  /** Empty for the embedded store. */
  readonly stores: readonly ApiKvStore[];
}

export interface KvSource {
  /** Rejects if the cluster cannot be reached. */
  read(): Promise<KvReport>;
}

export interface Infrastructure {
  /** The version of this registry, with which those of the nodes are compared. */
  readonly version?: string;
  readonly p2p: P2pSource;
  /** The roll-outs of the supernode in this process. It is empty while none runs. */
  readonly rollOuts?: RollOutSource;
  /** Returns true if the host of an image reference names this registry. It is in lower case. */
  readonly isOwnName?: (registry: string) => boolean;
  /** Set for a console. It has no login, so its sources hide names themselves and no permission applies. */
  readonly isConsole?: true;
  readonly remoteSupernodes?: RemoteSupernodes;
  readonly kv: KvSource;
  /** Absent unless the metadata store is a cluster. */
  readonly store?: StoreSource;
  readonly history?: HistorySources;
}
