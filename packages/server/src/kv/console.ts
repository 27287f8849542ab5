// The console of a PD member or a store. It holds only what the pages need later, and loads their code on
// the first request.

import type { Env } from "@sampan/env";
import type { Finding } from "@sampan/env/health";
import type { ConsoleDeps } from "@sampan/registry/console";
import { consoleOnDemand, type LoadConsole } from "../admin/console.ts";
import type { Closers } from "../closers.ts";
import { type Address, formatAddress, isLoopback } from "../config/config.ts";
import type { KvConfig } from "../config/kv-config.ts";
import type { OwnPd } from "./console-sources.ts";
import type { KvIdentity } from "./identity.ts";

export interface KvConsole {
  readonly load: LoadConsole;
  /** The cluster's pages wait for this call. */
  serve(pd: OwnPd): void;
  /** Takes the findings of each round of checks, or null if this process is not PD's leader. */
  readonly record: (findings: readonly Finding[] | null) => void;
}

export interface KvConsoleDeps {
  readonly config: KvConfig;
  readonly identity: KvIdentity | null;
  readonly role: "pd" | "store";
}

export function createKvConsole(
  env: Env,
  { config, identity, role }: KvConsoleDeps,
  closers: Closers,
): KvConsole {
  const remote = role === "store" ? config.pd : null;
  const ports = role === "pd" ? [config.pdStatusListen] : [config.statusListen, config.storeListen];
  const hidesAddresses = !isPdAsOpen(config, ports);
  const closing = new AbortController();
  closers.add("console", async () => closing.abort());
  let pd: OwnPd | null = null;
  let findings: readonly Finding[] | null = null;

  async function describe(own: OwnPd): Promise<ConsoleDeps> {
    const { describeCluster } = await import("./console-sources.ts");
    const deps = { pd: own, identity, hidesAddresses, leaderFindings: () => findings };
    return describeCluster(env, deps, closing.signal);
  }

  return {
    load: consoleOnDemand(env, () => {
      if (remote === null) return pd === null ? null : describe(pd);
      return Promise.resolve({
        part: "store",
        remotePd: hidesAddresses ? [] : remote.map(formatAddress),
      });
    }),
    serve(own) {
      pd = own;
    },
    record(latest) {
      findings = latest;
    },
  };
}

/**
 * Returns true if each visitor of the ports could read the cluster's addresses and labels from PD itself.
 * Beyond loopback, a firewall may admit probes and Prometheus to a status port but not to PD.
 */
function isPdAsOpen({ tlsCa }: KvConfig, ports: readonly (Address | "auto" | null)[]): boolean {
  const areLocal = ports.every((port) => port === null || port === "auto" || isLoopback(port.host));
  return tlsCa === null && areLocal;
}
