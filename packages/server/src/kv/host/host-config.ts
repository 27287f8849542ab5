// Derives the settings of each store on a host from the one configuration that they share.

import { firstStoreLabel } from "@sampan/kv/store";
import type { Address } from "../../config/config.ts";
import type { KvConfig } from "../../config/kv-config.ts";
import { advertisedHost } from "../address.ts";

export interface HostPlace {
  /** From 1. The first store runs in the main process. */
  readonly number: number;
  /** The data directory of the first store, which contains those of the others. */
  readonly path: string;
}

/** What the further stores must know of the first. */
export interface FirstStore {
  readonly id: number;
  /** PD's endpoints. */
  readonly pd: readonly Address[];
}

const labelLengthMax = 64;

/** Names the host after its address, unless the operator has, so that every PD knows it. */
export function withHostLabel(config: KvConfig): KvConfig {
  if (config.stores === 1) return config;
  const host = config.storeAddress?.host ?? advertisedHost(config.storeListen);
  return withLabel(config, "host", host.replace(/[^\w./-]/g, ".").slice(0, labelLengthMax));
}

export function configOfSibling(config: KvConfig, number: number, first: FirstStore): KvConfig {
  const { statusListen, storeAddress, storeListen } = config;
  const own = ({ host, port }: Address) => ({ host, port: port === 0 ? 0 : port + number - 1 });
  return {
    ...withLabel(config, firstStoreLabel, `${first.id}`),
    pd: first.pd,
    storeListen: own(storeListen),
    storeAddress: storeAddress === null ? null : own(storeAddress),
    statusListen:
      statusListen === null || statusListen === "auto" ? statusListen : own(statusListen),
  };
}

function withLabel(config: KvConfig, key: string, value: string): KvConfig {
  if (config.labels.some((label) => label.key === key)) return config;
  return { ...config, labels: [...config.labels, { key, value }] };
}
