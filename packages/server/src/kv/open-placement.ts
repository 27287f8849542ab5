// Starts the in-process placement driver (PD), and opens PD's port for gRPC and the HTTP API.

import type { Env } from "@sampan/env";
import type { Engine } from "@sampan/kv/engine";
import {
  createPlacementDriver,
  type LocalPlacementDriver,
  type PlacementDriverOptions,
} from "@sampan/kv/pd";
import {
  driverpb,
  etcdserverpb,
  health,
  keyspacepb,
  metaStoragepb,
  pdpb,
  resourceManager,
} from "@sampan/kv/proto";
import { type Route, routes, serveRpc } from "@sampan/kv/rpc";
import type { Closers } from "../closers.ts";
import { formatAddress, isLoopback } from "../config/config.ts";
import type { KvConfig } from "../config/kv-config.ts";
import { naming, reachable } from "./address.ts";
import type { KvIdentity } from "./identity.ts";
import { createPdHttpApi, type PdHttpApiOptions } from "./pd-http-api.ts";

export interface PdDeps {
  readonly config: Pick<KvConfig, "pdListen" | "pdAddress" | "drainTimeout">;
  readonly engine: Engine;
  /** Null if TLS is off. */
  readonly identity: KvIdentity | null;
  /** The replica placement rules. Absent for a single store. */
  readonly placement?: PlacementDriverOptions["placement"];
  /** Whether other stores may join. */
  readonly isCluster?: boolean;
}

export interface OpenPlacement {
  readonly pd: LocalPlacementDriver;
  /** Its gRPC methods. */
  readonly answers: readonly Route[];
  /** Starts serving and returns the advertised `host:port`. */
  listen(): Promise<string>;
}

export async function openPlacement(
  env: Env,
  { config, engine, identity, isCluster: persistFeatures = false, placement = {} }: PdDeps,
  closers: Closers,
): Promise<OpenPlacement> {
  // Filled before the first request is served, because port 0 is resolved only by listening.
  const clientUrls: string[] = [];
  const pd = await createPlacementDriver(env, { engine, clientUrls, persistFeatures, placement });
  closers.add("placement driver", () => pd.close());
  const { PD, Keyspace, Cluster, KV, Lease, Watch, Maintenance, MetaStorage, Health } = pd.handlers;
  const answers = [
    ...routes(pdpb.PD, PD),
    ...routes(keyspacepb.Keyspace, Keyspace),
    ...routes(etcdserverpb.Cluster, Cluster),
    ...routes(etcdserverpb.KV, KV),
    ...routes(etcdserverpb.Lease, Lease),
    ...routes(etcdserverpb.Watch, Watch),
    ...routes(etcdserverpb.Maintenance, Maintenance),
    ...routes(metaStoragepb.MetaStorage, MetaStorage),
    ...routes(resourceManager.ResourceManager, pd.handlers.ResourceManager),
    ...routes(health.Health, Health),
    ...routes(driverpb.Driver, {
      async Page(request) {
        const { body, ...rest } = await pd.page(request);
        return { ...rest, body: Buffer.from(body) };
      },
    }),
  ];
  return {
    pd,
    answers,
    async listen() {
      const port = { config, identity, answers, ask: pd.page };
      const { address, url } = await listenForPlacement(env, port, closers);
      clientUrls.push(url);
      return address;
    },
  };
}

export interface PlacementPort extends Pick<PdDeps, "config" | "identity"> {
  readonly answers: readonly Route[];
  /** Handles a request to the HTTP API. */
  readonly ask: PdHttpApiOptions["ask"];
}

export interface OpenPlacementPort {
  /** The advertised `host:port`. */
  readonly address: string;
  readonly url: string;
  /** Closes the port once its requests have ended. It may be called again. */
  readonly drain: () => Promise<void>;
}

export async function listenForPlacement(
  env: Env,
  { answers, ask, config, identity }: PlacementPort,
  closers: Closers,
): Promise<OpenPlacementPort> {
  const { pdListen, pdAddress, drainTimeout } = config;
  const pages = createPdHttpApi({ ask, loopbackOnly: isLoopback(pdListen.host) });
  const port = { tls: identity?.current ?? null, pages };
  const listenOptions = { address: pdListen, flag: "--pd-listen" };
  const server = await serveRpc(env, answers, pdListen, port).catch(naming(listenOptions));
  const drain = () => server.drain(drainTimeout);
  closers.add("placement driver's port", drain);
  identity?.renews(server);
  const address = pdAddress === null ? reachable(pdListen, server.port) : formatAddress(pdAddress);
  return { address, url: urlOf(address, identity), drain };
}

/** Returns a member's URL as PD reports it to clients. */
export function urlOf(address: string, identity: KvIdentity | null): string {
  return `${identity === null ? "http" : "https"}://${address}`;
}
