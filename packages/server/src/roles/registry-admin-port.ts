// The admin port of a registry: its health, metrics and debug pages.

import type { Server } from "node:http";
import { ok, type Result } from "@sampan/env";
import type { NodeEnv } from "@sampan/env/node";
import type { Registry } from "@sampan/registry";
import { createAdminServer } from "../admin/admin-server.ts";
import {
  followLoginSetting,
  statusForVisitors,
  sumOverProjects,
  visibleSupernode,
} from "../admin/hidden-names.ts";
import { createStateGauges } from "../admin/state-gauges.ts";
import type { Closers } from "../closers.ts";
import { type Address, isLoopback } from "../config/config.ts";
import { listen } from "../http/listener.ts";
import type { RunningSupernode } from "../supernode/running-supernode.ts";
import type { Workers } from "../workers/workers.ts";
import { describeRegistry, type RegistryState } from "./registry-debug.ts";

export interface AdminPortDeps extends Pick<RegistryState, "role" | "local" | "health"> {
  readonly registry: Pick<Registry, "requiresLogin">;
  readonly workers: Workers | null;
  /** Returns null while no supernode runs in this process. */
  readonly supernode: () => RunningSupernode | null;
}

/** Requests to this port are short. */
const drainMs = 1_000;

/** Returns the bound address, or null if the port is off. The error is one line for the operator. */
export async function openAdminPort(
  env: NodeEnv,
  deps: AdminPortDeps,
  closers: Closers,
): Promise<Result<Address | null, string>> {
  const address = deps.role.config.adminListen;
  if (address === null) return ok(null);
  const server = createServer(env, deps, address);
  const listener = await listen(env, server, { address, flag: "--admin-listen" });
  if (!listener.ok) return listener;
  closers.add("admin port", () => listener.value.drain(drainMs));
  return ok(listener.value.address);
}

function createServer(env: NodeEnv, deps: AdminPortDeps, address: Address): Server {
  const { health, local, role, registry, workers } = deps;
  const gauges = createStateGauges(env.metrics, { version: role.version, local });
  const supernodeFor = (isLocal: boolean) => {
    const supernode = deps.supernode();
    return supernode && visibleSupernode(supernode, isLocal);
  };
  const debug = (isLocal: boolean) =>
    describeRegistry({ clock: env.clock, health, local, role, supernode: supernodeFor(isLocal) });
  const hidesNames = followLoginSetting(
    env,
    async () => (await registry.requiresLogin?.()) === true,
  );
  const pages = {
    "/swarms": (isLocal: boolean) => {
      const supernode = supernodeFor(isLocal);
      return supernode && hidesNames().then((hidesAll) => statusForVisitors(supernode, hidesAll));
    },
    "/nodes": () => deps.supernode()?.nodes() ?? null,
  };
  const renderMetrics = async () => {
    const [page, isHidden] = await Promise.all([(workers ?? env).renderMetrics(), hidesNames()]);
    return isHidden ? sumOverProjects(page) : page;
  };
  return createAdminServer(
    { ...env, renderMetrics },
    { health, debug, pages, refresh: () => gauges.refresh() },
    { title: "sampan registry", loopbackOnly: isLoopback(address.host) },
  );
}
