// Connects a store to a remote placement driver (PD) and to the other stores of its cluster.

import { type Clock, type Env, IoError } from "@sampan/env";
import { parseAddress } from "@sampan/env/parse";
import { createGrpcTransport, createLockCleaner, openPdClient } from "@sampan/kv/client";
import type { Engine } from "@sampan/kv/engine";
import { connectLink } from "@sampan/kv/rpc";
import type { ConnectOptions, RpcConnection } from "@sampan/kv/rpc/client";
import {
  type AgentDeps,
  type ApiVersion,
  type ClusterPlacement,
  connectPlacement,
  type RemotePlacement,
  readClusterOfStore,
  waitForRebuild,
} from "@sampan/kv/store";
import type { Closers } from "../closers.ts";
import { type Address, formatAddress } from "../config/config.ts";
import type { KvIdentity } from "./identity.ts";

export interface RemotePdDeps {
  /** PD's endpoints. */
  readonly pd: readonly Address[];
  /** Null if TLS is off. */
  readonly identity: KvIdentity | null;
  /** Cancels the wait for PD. */
  readonly signal: AbortSignal;
}

/** If PD has lost its data, waits until it has been rebuilt from the stores. */
export async function openRemotePd(
  env: Env,
  { engine, pd, identity, signal }: RemotePdDeps & { readonly engine: Engine },
  closers: Closers,
): Promise<RemotePlacement> {
  const deps = agentDepsOf(engine, pd.map(formatAddress), identity);
  for (;;) {
    const link = openPdClient(env, deps.transport, { endpoints: deps.endpoints, signal });
    closers.add("connection to the placement driver", async () => link.close());
    const placement = await connectPlacement(env, link, signal);
    if (placement.clusterId === (await readClusterOfStore(engine))) return placement;
    if (!(await waitForRebuild(env, deps, signal))) return placement;
    link.close();
  }
}

export function agentDepsOf(
  engine: Engine,
  endpoints: readonly string[],
  identity: KvIdentity | null,
): AgentDeps {
  return { engine, endpoints, transport: createGrpcTransport(tlsOf(identity)) };
}

/** Connects to another store at the address that PD currently has for it. */
export async function connectStore(
  clock: Clock,
  placement: Pick<ClusterPlacement, "addressOf">,
  store: number,
  identity: KvIdentity | null,
): Promise<RpcConnection> {
  const parsed = parseAddress((await placement.addressOf(store)) ?? "");
  if (!parsed.ok) throw new IoError("unknown-store", `PD has no address for store ${store}`);
  return connectLink(clock, parsed.value, identity?.asClient() ?? null);
}

/** Returns the client with which the store resolves abandoned locks. `pd` is a list of addresses. */
export function lockCleanerOf(
  env: Env,
  node: Pick<RemotePdDeps, "identity"> & { readonly pd: string; readonly apiVersion: ApiVersion },
): ReturnType<typeof createLockCleaner> {
  const { apiVersion, identity, pd } = node;
  const options = { endpoints: pd.split(","), apiVersion };
  return createLockCleaner(env, createGrpcTransport(tlsOf(identity)), options);
}

export function tlsOf(identity: KvIdentity | null): ConnectOptions {
  return identity === null ? {} : { tls: identity.asClient };
}
