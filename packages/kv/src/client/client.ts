// The client of any TiKV cluster, put together:
//
//   raw, begin(), store()                     what callers use
//   LockResolver, Committer, View             transactions
//   KeyCommands → Cluster → CommandStream     requests to the regions of keys, one stream a store
//   Timestamps, Regions → Placement           what the placement driver knows
//   Transport                                 gRPC, or a simulated world

import { type Env, IoError } from "@sampan/env";
import type { KeyFace, Timestamp } from "../core/index.ts";
import { KeyspaceState } from "../proto/keyspacepb.ts";
import { Behind } from "./behind.ts";
import type { Place } from "./by-region.ts";
import { Cluster } from "./cluster.ts";
import { type ClusterStatus, readClusterStatus } from "./cluster-status.ts";
import { ClusterStore } from "./contract/cluster-store.ts";
import { readSafePoint } from "./contract/safe-point.ts";
import { KeyCommands } from "./key-commands.ts";
import { type KeyHistory, readKeyHistory } from "./key-history.ts";
import { KeySpace, type KeyspaceId } from "./key-space.ts";
import { type Bytes, bytesOf } from "./keys.ts";
import { LockResolver } from "./lock-resolver.ts";
import { Patience } from "./patience.ts";
import { Placement } from "./placement.ts";
import { RawClient } from "./raw-client.ts";
import { RawRequests } from "./raw-requests.ts";
import { RegionClient } from "./region-client.ts";
import type { ReplicaRead } from "./replica-selector.ts";
import { Timestamps } from "./timestamps.ts";
import { KvTransaction, type TransactionOptions, type TransactionParts } from "./transaction.ts";
import type { Transport } from "./transport.ts";

export interface ClientOptions {
  /** Members of the placement driver, as `host:port`: one that answers is enough. */
  readonly endpoints: readonly string[];
  /**
   * The keyspace of a cluster of API V2, by its name: `DEFAULT` is always there. Without it the
   * cluster is one of API V1, whose keys are either raw or transactional, never both.
   */
  readonly keyspace?: string;
  /** How long an operation goes on when the cluster does not answer; 20 s when not given. */
  readonly patienceMs?: number;
  /** The same for the first answer of the placement driver; `patienceMs` when not given. */
  readonly openMs?: number;
  /** Which peers serve gets and scans; `leader` when not given. All give the same answers. */
  readonly replicaRead?: ReplicaRead;
}

const patienceMsDefault = 20_000;

/** Fails with an `IoError` when no member answers, or there is no such keyspace. */
export async function openClient(
  env: Env,
  { transport }: { readonly transport: Transport },
  options: ClientOptions,
): Promise<KvClient> {
  const { patienceMs = patienceMsDefault, openMs = patienceMs, replicaRead = "leader" } = options;
  const placement = new Placement(env, transport, options.endpoints);
  try {
    const patience = new Patience(env, { forMs: openMs });
    const { header } = await placement.leader(patience);
    const keyspace =
      options.keyspace === undefined
        ? null
        : await loadKeyspace(placement, options.keyspace, patience);
    const { clusterId } = header;
    const parts = { transport, placement, clusterId, keyspace, patienceMs, replicaRead };
    return new KvClient(env, parts);
  } catch (error) {
    placement.close();
    throw error;
  }
}

interface ClientParts {
  readonly transport: Transport;
  readonly placement: Placement;
  readonly clusterId: bigint;
  readonly keyspace: KeyspaceId | null;
  readonly patienceMs: number;
  readonly replicaRead: ReplicaRead;
}

export class KvClient {
  /** Drawn when the cluster was set up: no other has the same. */
  readonly clusterId: bigint;
  /** Keys without transactions. */
  readonly raw: RawClient;
  readonly #env: Env;
  readonly #placement: Placement;
  readonly #cluster: Cluster;
  readonly #rawPlace: Place;
  readonly #parts: TransactionParts;

  constructor(env: Env, parts: ClientParts) {
    const { transport, placement, keyspace, patienceMs } = parts;
    this.clusterId = parts.clusterId;
    this.#env = env;
    this.#placement = placement;
    this.#cluster = new Cluster(env, { transport, placement }, parts.replicaRead);
    const cluster = this.#cluster;
    this.#rawPlace = { cluster, space: new KeySpace("raw", keyspace) };
    this.raw = new RawClient(new RawRequests(env, this.#rawPlace, { patienceMs }));
    const commands = new KeyCommands({ cluster, space: new KeySpace("transactional", keyspace) });
    const timestamps = new Timestamps(env, placement, { patienceMs });
    const behind = new Behind(env.log);
    const locks = new LockResolver(env, { commands, timestamps, behind });
    this.#parts = { commands, timestamps, behind, locks, patienceMs };
  }

  /** The newest moment of the cluster. */
  timestamp(): Promise<Timestamp> {
    return this.#parts.timestamps.next();
  }

  /** What is older can be read no more. */
  safePoint(): Promise<Timestamp> {
    const { patienceMs } = this.#parts;
    return readSafePoint(this.#env, { placement: this.#placement, patienceMs });
  }

  /** End it with `commit` or `rollback`. */
  async begin(options: TransactionOptions = {}): Promise<KvTransaction> {
    const startTs = await this.timestamp();
    const safePoint = () => this.safePoint();
    return new KvTransaction(this.#env, this.#parts, { startTs, options, safePoint });
  }

  /**
   * Transactions that are run again when they lose to others, within the bounds that every store of
   * `@sampan/kv` has. Close it before the client.
   */
  store(): ClusterStore {
    return new ClusterStore(this.#env, { ...this.#parts, placement: this.#placement });
  }

  /** Of a cluster of API V1, its keys are of one face; a keyspace has both. */
  regions(face: KeyFace): RegionClient {
    const { commands, patienceMs } = this.#parts;
    const place = face === "raw" ? this.#rawPlace : commands.place;
    return new RegionClient(this.#env, place, { face, patienceMs });
  }

  /** All versions of a transactional key that are still there, and its lock. */
  history(key: Bytes): Promise<KeyHistory> {
    const { commands, patienceMs } = this.#parts;
    return readKeyHistory(this.#env, { place: commands.place, patienceMs }, bytesOf(key));
  }

  /** What the cluster is made of. */
  status(): Promise<ClusterStatus> {
    const parts = { placement: this.#placement, cluster: this.#cluster };
    return readClusterStatus(this.#env, { ...parts, patienceMs: this.#parts.patienceMs });
  }

  /** What was committed is settled first; requests under way fail. */
  async close(): Promise<void> {
    await this.#parts.behind.end();
    this.#parts.timestamps.close();
    this.#cluster.close();
    this.#placement.close();
  }
}

async function loadKeyspace(
  placement: Placement,
  name: string,
  patience: Patience,
): Promise<KeyspaceId> {
  const { keyspace } = await placement.ask(patience, ({ keyspaces, header }, signal) =>
    keyspaces.LoadKeyspace({ header, name }, { signal }),
  );
  if (keyspace === null || keyspace.state !== KeyspaceState.enabled) {
    throw new IoError("refused", `the cluster has no keyspace ${name} that is enabled`);
  }
  return { id: keyspace.id ?? 0, name };
}
