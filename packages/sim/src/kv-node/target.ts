// The APIs that workloads use on a node: transactions, raw keys and timestamps, over one
// connection.

import type { Env } from "@sampan/env";
import { type ApiVersion, keyCoding } from "@sampan/kv/core";
import type { RpcConnection } from "@sampan/kv/rpc/client";
import type { Store } from "@sampan/kv/txn";
import { isIndexKey } from "../workloads/indexed-rows.ts";
import type { RegisterClient } from "../workloads/registers.ts";
import { Cluster } from "./reference-client/cluster.ts";
import { createRawClient } from "./reference-client/raw.ts";
import { createNodeStore } from "./reference-client/store.ts";

export interface NodeTarget {
  readonly cluster: Cluster;
  readonly store: Store;
  /** The reference client, also if `store` is the production client. */
  readonly referenceStore: Store;
  readonly raw: RegisterClient;
}

export interface TargetOptions {
  readonly node: { readonly apiVersion: ApiVersion };
  /** Only API V2 allows both key modes on one node. */
  readonly keys: "raw" | "transactional" | "both";
  readonly ttlMs: number;
  readonly hasSwaps: boolean;
  /** A prefix for all keys, which separates runs on the same node. */
  readonly name?: string;
}

/** An older transaction may not commit. */
export const ageMsMax = 2_000;
/** The API V2 prefixes of the default keyspace. */
const prefixes = { raw: Buffer.of(0x72, 0, 0, 0), transactional: Buffer.of(0x78, 0, 0, 0) };
const noPrefix = Buffer.alloc(0);

export function prefixOf(version: ApiVersion, keyMode: "raw" | "transactional"): Buffer {
  return version === "v2" ? prefixes[keyMode] : noPrefix;
}

export function openTarget(
  env: Env,
  connection: RpcConnection,
  { node, keys, ttlMs, hasSwaps, name = "" }: TargetOptions,
  problem: (text: string) => void,
): NodeTarget {
  const isV2 = node.apiVersion === "v2";
  const coding = keyCoding(node.apiVersion, keys === "raw" ? "raw" : "transactional");
  const cluster = new Cluster(env, connection, { apiVersion: isV2 ? 2 : 0, coding });
  const prefixed = (keyMode: "raw" | "transactional") =>
    Buffer.concat([prefixOf(node.apiVersion, keyMode), Buffer.from(name)]);
  const prefix = prefixed("transactional");
  const store = createNodeStore(cluster, {
    prefix,
    ageMsMax,
    ttlMs,
    isGuarded: isIndexKey,
    problem,
  });
  return {
    cluster,
    store,
    referenceStore: store,
    raw: createRawClient(cluster, { prefix: prefixed("raw"), forCas: hasSwaps }),
  };
}
