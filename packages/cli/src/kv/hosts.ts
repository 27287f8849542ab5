// The hosts that run several stores, in `sampan kv cluster status` and `remove`.

import { hostOf } from "@sampan/kv/core";
import { printTable } from "../output.ts";
import type { Terminal } from "../terminal.ts";

/** A store in PD's `stores`. */
export interface ListedStore {
  readonly id: number;
  readonly address: string;
  readonly state_name: string;
  readonly labels?: readonly { readonly key: string; readonly value: string }[];
}

export interface Host {
  readonly name: string;
  readonly stores: readonly number[];
}

/** Groups the stores that share one `sampan serve kv`. Every other store is a host of its own. */
export function hostsOf(stores: readonly ListedStore[]): readonly Host[] {
  const hosts = new Map<string, Host>();
  for (const { address, id, labels } of stores.toSorted((a, b) => a.id - b.id)) {
    const key = hostOf(id, labels);
    const name = labels?.find((label) => label.key === "host")?.value ?? address;
    hosts.set(key, { name, stores: [...(hosts.get(key)?.stores ?? []), id] });
  }
  return [...hosts.values()];
}

export function printHosts(
  terminal: Terminal,
  stores: readonly ListedStore[],
  replicas: number,
): void {
  terminal.out("\n");
  const rows = hostsOf(stores).map((host) => [host.name, host.stores.join(",")]);
  printTable(terminal, ["HOST", "STORES"], rows);
  const usable = hostsOf(stores.filter(({ state_name }) => !/^(Offline|Down)$/.test(state_name)));
  if (usable.length >= replicas) return;
  terminal.out(
    `\ntoo few hosts: each region needs ${replicas} replicas, and a host holds only one; ` +
      `start stores on ${replicas - usable.length} more\n`,
  );
}

/** Returns how many more hosts are needed before the replicas of a leaving store can move. */
export function hostsNeeded(
  stores: readonly ListedStore[],
  leaving: number,
  replicas: number,
): number {
  const hosts = hostsOf(
    stores.filter(({ id, state_name }) => id === leaving || state_name === "Up"),
  );
  const own = hosts.find((host) => host.stores.includes(leaving));
  if (own !== undefined && own.stores.length > 1) return 0;
  return Math.max(0, replicas - hosts.filter((host) => host !== own).length);
}
