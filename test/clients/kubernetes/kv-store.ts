// Installs and inspects the chart's key-value store, in a release named `sampan`.

import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:https";
import { json } from "node:stream/consumers";
import { isReady } from "./kubectl.ts";
import type { Cluster, Pod } from "./scenario.ts";
import { waitFor } from "./wait.ts";

interface StoresPage {
  readonly stores: readonly {
    readonly store: { readonly id: number; readonly address: string; readonly labels: object[] };
    readonly status: { readonly leader_count: number };
  }[];
}

interface MembersPage {
  readonly members: readonly object[];
  readonly leader: { readonly name: string };
}

interface RegionsPage {
  readonly regions: readonly { readonly peers: readonly { readonly role_name: string }[] }[];
}

interface Workload {
  readonly metadata: { readonly generation: number };
  readonly spec: { readonly replicas: number };
  readonly status: { readonly observedGeneration: number; readonly updatedReplicas?: number };
}

/** Installs or upgrades the release, and waits until every pod is current and ready. */
export async function installStore(
  cluster: Cluster,
  values: { readonly kv?: object; readonly [name: string]: unknown },
): Promise<void> {
  // This cluster's DNS has no cache to wait for.
  const kv = { enabled: true, minReadySeconds: 3, ...values.kv };
  await cluster.installChart("sampan", { ...values, kv }, "--timeout=15m");
  await untilRolledOut(cluster);
}

export function releasePods(cluster: Cluster): Promise<Pod[]> {
  return cluster.pods("app.kubernetes.io/instance=sampan");
}

export async function untilRolledOut(cluster: Cluster): Promise<void> {
  await waitFor("all pods to be current and ready", async () => {
    const { items } = await cluster.get<{ items: Workload[] }>("statefulsets,deployments");
    const pods = await releasePods(cluster);
    return (
      items.every(({ metadata, status }) => status.observedGeneration === metadata.generation) &&
      items.every(({ spec, status }) => status.updatedReplicas === spec.replicas) &&
      pods.length === items.reduce((sum, { spec }) => sum + spec.replicas, 0) &&
      pods.every((pod) => isReady(pod) && pod.metadata.deletionTimestamp === undefined)
    );
  });
}

export function storeOf(cluster: Cluster) {
  /** Reads a page of PD's HTTP API with the chart's certificate. */
  const page = async <T>(name: string): Promise<T> => {
    const {
      "ca.crt": ca,
      "tls.crt": cert,
      "tls.key": key,
    } = await cluster.readSecret("sampan-kv-tls");
    const host = `sampan-pd-0.sampan-pd.${cluster.namespace}.svc.cluster.local`;
    return await waitFor(`PD's ${name}`, async () => {
      const request = get(`https://${host}:2379/pd/api/v1/${name}`, {
        ca,
        cert,
        key,
        agent: false,
      });
      const [response] = await once(request, "response");
      const body = await json(response);
      assert.equal(response.statusCode, 200);
      return body as T;
    });
  };
  const stores = async () =>
    (await page<StoresPage>("stores")).stores.map(({ status, store }) => {
      return { ...store, pod: store.address.split(".")[0], leaders: status.leader_count };
    });
  const tls = { "ca-file": "ca.crt", "client-certificate": "tls.crt", "client-key": "tls.key" };
  const tlsFlags = Object.entries(tls).map(
    ([flag, file]) => `--${flag}=/etc/sampan/kv-tls/${file}`,
  );
  const exec = ["exec", "sampan-store-0", "--container=store", "--", "sampan", "kv"];
  return {
    stores,
    /** Runs `sampan kv` in a store's pod. */
    run: (...args: string[]) => cluster.kubectl(...exec, ...args, ...tlsFlags),
    pdMembers: async () => (await page<MembersPage>("members")).members,
    pdLeader: async () => (await page<MembersPage>("members")).leader.name,
    leadingPod: () =>
      waitFor(
        "a leading store",
        async () => (await stores()).find(({ leaders }) => leaders > 0)?.pod,
      ),
    untilReplicated: (count: number) =>
      waitFor(`${count} voters in every region`, async () => {
        const { regions } = await page<RegionsPage>("regions");
        const voters = regions.map(({ peers }) =>
          peers.filter((peer) => peer.role_name === "Voter"),
        );
        return voters.length > 0 && voters.every(({ length }) => length === count);
      }),
  };
}
