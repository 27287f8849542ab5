// A local cluster of stores and PD members, each in its own process.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "@sampan/env/testing/ports";
import { eventually, waitFor } from "../../harness/wait.ts";
import { type Server, startProgram, tailOf } from "../registry/server.ts";

export interface Host {
  readonly address: string;
  /** A command prefix for `startProgram`. */
  readonly through: readonly string[];
  /** The `zone` label of the host's stores. */
  readonly zone?: string;
}

const loopback: Host = { address: "127.0.0.1", through: [] };

/** The release that a node starts as, and its additional settings. */
export interface Release {
  /** See `ProgramOptions.program`. */
  readonly program?: string;
  readonly pdEnvironment?: Readonly<Record<string, string>>;
}

interface StartOptions {
  readonly release?: Release;
  /** The number of stores to start. Defaults to all. */
  readonly atFirst?: number;
  /** Host N runs store N and PD member N. Defaults to loopback. */
  readonly hosts?: readonly Host[];
  /** The number of replicas per region. */
  readonly replicas?: number;
  /** The stores' settings. Defaults to API V2 and tiny regions. */
  readonly storeEnvironment?: Readonly<Record<string, string>>;
}

export interface ClusterStore {
  readonly host: Host;
  readonly data: string;
  readonly port: number;
  readonly statusPort: number;
  /** The store ID, or 0 before the first start. */
  id: number;
  /** Null while the store is down. */
  server: Server | null;
}

/** A PD member. */
export interface ClusterPdMember {
  readonly host: Host;
  readonly name: string;
  readonly data: string;
  readonly port: number;
  /** Null while the member is down. */
  server: Server | null;
}

interface RegionsPage {
  readonly regions: readonly {
    readonly peers: readonly { readonly role_name: string }[];
    /** `{}` while the leader is unknown. */
    readonly leader: { readonly store_id?: number };
  }[];
}

interface StoresPage {
  readonly stores: readonly {
    readonly store: { readonly id: number };
    readonly status: { readonly region_count?: number };
  }[];
}

/** The limits are low, so that regions split constantly. */
const storeEnvironmentDefault = {
  SAMPAN_API_VERSION: "v2",
  SAMPAN_REGION_MAX_KEYS: "1000",
  SAMPAN_REGION_SPLIT_KEYS: "500",
};
const pageRetryMs = 30_000;
/** PD's default number of replicas per region. */
const replicasDefault = 3;
const pdMemberCount = 3;
const pollMs = 100;
/** The options of a wait for regions to move, which takes long under load. */
export const regionMoves = { timeoutMs: 600_000, pollMs };
const pdStartMsMax = 60_000;

export class LocalCluster {
  readonly pdMembers: readonly ClusterPdMember[];
  readonly stores: readonly ClusterStore[];
  /** Applies to the nodes that start from now on. */
  release: Release = {};
  readonly #replicas: number;
  readonly #storeEnvironment: Readonly<Record<string, string>>;

  private constructor(
    pdMembers: readonly ClusterPdMember[],
    stores: readonly ClusterStore[],
    { replicas = replicasDefault, storeEnvironment = storeEnvironmentDefault }: StartOptions,
  ) {
    this.#replicas = replicas;
    this.#storeEnvironment = storeEnvironment;
    this.pdMembers = pdMembers;
    this.stores = stores;
  }

  /** The PD endpoints. */
  get endpoints(): readonly string[] {
    return this.pdMembers.map(addressOf);
  }

  /** Resolves when the started stores are ready. Regions get their replicas later; see `placed`. */
  static async start(
    directory: string,
    count: number,
    options: StartOptions = {},
  ): Promise<LocalCluster> {
    const { atFirst = count, hosts = [], release = {} } = options;
    const stores: ClusterStore[] = [];
    for (let at = 1; at <= count; at += 1) {
      const ports = { port: await freePort(), statusPort: await freePort() };
      const host = hosts[at - 1] ?? loopback;
      stores.push({ host, data: join(directory, `store-${at}`), ...ports, id: 0, server: null });
    }
    const pdMembers: ClusterPdMember[] = [];
    for (let at = 1; at <= pdMemberCount; at += 1) {
      const host = hosts[at - 1] ?? loopback;
      const name = `pd-${at}`;
      pdMembers.push({
        host,
        name,
        data: join(directory, name),
        port: await freePort(),
        server: null,
      });
    }
    const cluster = new LocalCluster(pdMembers, stores, options);
    cluster.release = release;
    mkdirSync(directory, { recursive: true });
    try {
      await Promise.all(pdMembers.map((pd) => cluster.startPd(pd)));
      const [first, ...others] = stores.slice(0, atFirst);
      if (first !== undefined) await cluster.start(first);
      await Promise.all(others.map((store) => cluster.start(store)));
      return cluster;
    } catch (error) {
      await cluster.end();
      throw error;
    }
  }

  async start(store: ClusterStore): Promise<void> {
    const status = `${store.host.address}:${store.statusPort}`;
    const server = startProgram({
      ...this.release,
      args: ["serve", "kv"],
      through: store.host.through,
      environment: {
        SAMPAN_DATA: store.data,
        SAMPAN_PD: this.endpoints.join(","),
        SAMPAN_STORE_LISTEN: addressOf(store),
        SAMPAN_INSECURE_LISTEN: "true",
        SAMPAN_STATUS_LISTEN: status,
        ...(store.host.zone === undefined ? {} : { SAMPAN_LABELS: `zone=${store.host.zone}` }),
        ...this.#storeEnvironment,
      },
      logFile: `${store.data}.log`,
      origin: `http://${status}`,
    });
    store.server = server;
    await server.ready();
    const answer = await fetch(`http://${status}/status`);
    store.id = Number(((await answer.json()) as { readonly id: number }).id);
  }

  /** Removes the store from the cluster, and stops it once its regions have moved. */
  async remove(store: ClusterStore): Promise<void> {
    const pd = addressOf(await this.pdLeader());
    const url = `http://${pd}/pd/api/v1/store/${store.id}`;
    const answer = await fetch(url, { method: "DELETE" });
    if (!answer.ok) throw new Error(`cannot remove store ${store.id}: ${await answer.text()}`);
    await waitFor(`store ${store.id} to be removed`, () => this.regionsOfStores(), {
      ...regionMoves,
      until: (stores) => !stores.has(store.id),
    });
    await store.server?.stop();
    store.server = null;
  }

  /** Returns the number of peers on each store that has not been removed. */
  async regionsOfStores(): Promise<ReadonlyMap<number, number>> {
    const { stores } = (await this.page("stores")) as StoresPage;
    return new Map(stores.map(({ status, store }) => [store.id, status.region_count ?? 0]));
  }

  /** Returns null if no such store is up. */
  byId(id: number): ClusterStore | null {
    return this.stores.find((store) => store.id === id && store.server !== null) ?? null;
  }

  /** Gets a path under `/pd/api/v1/`, as pd-ctl does. It outlasts an election in PD. */
  async page(path: string, asked = this.pdMembers): Promise<unknown> {
    const read = () => {
      const up = asked.find(({ server }) => server !== null) ?? asked[0];
      return pageOf(up === undefined ? "" : addressOf(up), path);
    };
    return await eventually(`PD's ${path}`, read, { timeoutMs: pageRetryMs, pollMs });
  }

  /** Posts JSON to a path under `/pd/api/v1/`. Returns false if PD is unavailable for now. */
  async post(path: string, value: unknown = {}): Promise<boolean> {
    const request = { method: "POST", body: JSON.stringify(value) };
    const answer = await fetch(`http://${this.endpoints[0]}/pd/api/v1/${path}`, request);
    const text = await answer.text();
    if (!answer.ok && answer.status !== 503) throw new Error(`${path}: ${answer.status} ${text}`);
    return answer.ok;
  }

  /** Returns the PD leader, according to the first of `asked` that is up. */
  async pdLeader(asked = this.pdMembers): Promise<ClusterPdMember> {
    const { name } = (await this.page("leader", asked)) as { readonly name: string };
    const leading = this.pdMembers.find((pd) => pd.name === name);
    if (leading === undefined) throw new Error(`${name} is not a PD member`);
    return leading;
  }

  /** Waits until every region has all its voters. The first region starts on a single store. */
  async placed(): Promise<void> {
    const isPlaced = async () => {
      const { regions } = (await this.page("regions")) as RegionsPage;
      return regions.every(({ peers }) => {
        return peers.filter(({ role_name }) => role_name === "Voter").length >= this.#replicas;
      });
    };
    await waitFor("every region to have its voters", isPlaced, regionMoves);
  }

  /** Returns each region's leader store, or 0 if it is unknown. */
  async leaders(): Promise<readonly number[]> {
    const { regions } = (await this.page("regions")) as RegionsPage;
    return regions.map(({ leader }) => leader.store_id ?? 0);
  }

  /** Starts the member and waits for its health endpoint to respond. */
  async startPd(pd: ClusterPdMember): Promise<void> {
    const { data, host, name } = pd;
    const listen = addressOf(pd);
    const members = this.pdMembers.map((each) => `${each.name}=${addressOf(each)}`);
    pd.server = startProgram({
      ...this.release,
      args: ["serve", "pd"],
      through: host.through,
      environment: {
        SAMPAN_DATA: data,
        SAMPAN_PD_LISTEN: listen,
        SAMPAN_INSECURE_LISTEN: "true",
        SAMPAN_NAME: name,
        SAMPAN_REPLICAS: `${this.#replicas}`,
        SAMPAN_INITIAL_CLUSTER: members.join(","),
        ...this.release.pdEnvironment,
      },
      logFile: `${data}.log`,
      origin: `http://${listen}`,
    });
    await eventually("PD", () => pageOf(listen, "health"), { timeoutMs: pdStartMsMax }).catch(
      (cause) => {
        throw new Error(`PD does not respond:\n${tailOf(`${data}.log`)}`, { cause });
      },
    );
  }

  async killPd(pd: ClusterPdMember): Promise<void> {
    await pd.server?.kill();
    pd.server = null;
  }

  async end(): Promise<void> {
    await Promise.all([...this.pdMembers, ...this.stores].map(({ server }) => server?.kill()));
  }
}

function addressOf({ host, port }: ClusterPdMember | ClusterStore): string {
  return `${host.address}:${port}`;
}

/** Throws if the member cannot serve the request now. */
async function pageOf(address: string, path: string): Promise<unknown> {
  const answer = await fetch(`http://${address}/pd/api/v1/${path}`);
  if (!answer.ok) throw new Error(`${path}: ${answer.status} ${await answer.text()}`);
  return await answer.json();
}
