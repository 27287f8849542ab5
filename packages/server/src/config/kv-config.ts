// Resolves and validates the configuration of a key-value store or PD member.

import { err, ok, type Result } from "@sampan/env";
import { type Address, formatAddress, isLoopback } from "./config.ts";
import { type KvConfig, kvSettings } from "./kv-settings.ts";
import type { Layer } from "./layer.ts";
import { flagOf } from "./table.ts";
import { type Origins, readValues } from "./values.ts";

export { type KvConfig, kvSettings } from "./kv-settings.ts";

export interface ResolvedKvConfig {
  readonly config: KvConfig;
  /** Lines for the log. */
  readonly warnings: readonly string[];
}

const portMax = 65_535;

/** `layers` are in order of rising precedence. The error has one line for each problem. */
export function resolveKvConfig(
  layers: readonly Layer[],
): Result<ResolvedKvConfig, readonly string[]> {
  const read = readValues(kvSettings, layers);
  if (!read.ok) return read;
  const { origins, values: config, warnings } = read.value;
  const wrong = tlsProblem(config, origins);
  if (wrong !== null) return err([wrong]);
  const members = config.initialCluster.map(({ name }) => name);
  if (members.length > 0 && !members.includes(config.name)) {
    const all = `${origins.get("initialCluster")}: ${members.join(", ")}`;
    return err([`${flagOf("name")} ${config.name}: is not one of the members in ${all}`]);
  }
  const unusable = advertisedProblem(config, origins) ?? portsProblem(config, origins);
  if (unusable !== null) return err([unusable]);
  for (const name of ["statusListen", "pdStatusListen"] as const) {
    const status = config[name];
    if (
      status !== null &&
      status !== "auto" &&
      !isLoopback(status.host) &&
      !config.insecureListen
    ) {
      const what = `${formatAddress(status)} would expose metrics to the network without authentication`;
      const remedy = `use 127.0.0.1 or off, or set ${flagOf("insecureListen")} if that network is trusted`;
      return err([`${origins.get(name)}: ${what}; ${remedy}`]);
    }
  }
  const open = config.tlsCa !== null ? [] : openPorts(config);
  if (open.length > 0 && !config.insecureListen) {
    const remedy = `require client certificates (${flagOf("tlsCa")}), or allow it with`;
    return err(open.map((line) => `${line}; ${remedy} ${flagOf("insecureListen")}`));
  }
  return ok({ config, warnings: [...warnings, ...open] });
}

function advertisedProblem(config: KvConfig, origins: Origins): string | null {
  for (const name of ["pdAddress", "storeAddress"] as const) {
    const address = config[name];
    if (address !== null && (address.port === 0 || ["", "0.0.0.0", "::"].includes(address.host))) {
      const what = `clients cannot connect to ${formatAddress(address)}`;
      return `${origins.get(name)}: ${what}; give a host and a port, such as kv-1.example.com:20160`;
    }
  }
  const entry = config.initialCluster.find(({ name }) => name === config.name);
  if (entry === undefined || config.pdAddress === null) return null;
  const listed = formatAddress(entry.address);
  if (listed === formatAddress(config.pdAddress)) return null;
  return `${origins.get("pdAddress")}: differs from ${listed} in ${flagOf("initialCluster")}; omit it`;
}

/** Each further store of a host takes the next port after each of the first store's. */
function portsProblem(config: KvConfig, origins: Origins): string | null {
  const { pd, pdListen, statusListen, storeAddress, storeListen, stores } = config;
  if (stores === 1) return null;
  const needs = `${origins.get("stores")}: ${stores} stores need as many consecutive ports`;
  const status = statusListen === "auto" ? null : statusListen;
  for (const [name, first, others] of [
    ["storeListen", storeListen, { statusListen: status, pdListen: pd === null ? pdListen : null }],
    ["statusListen", status, { storeListen, pdListen: pd === null ? pdListen : null }],
    ["storeAddress", storeAddress, {}],
  ] as const) {
    if (first === null || first.port === 0) continue;
    const from = `${needs} from ${flagOf(name)} ${formatAddress(first)}`;
    if (first.port + stores - 1 > portMax) return `${from}; choose a lower port`;
    for (const [other, taken] of Object.entries<Address | null>(others)) {
      if (taken === null || taken.port <= first.port || taken.port >= first.port + stores) continue;
      return `${from}, but ${flagOf(other)} has ${taken.port}; move one of them`;
    }
  }
  return null;
}

function openPorts(config: KvConfig): string[] {
  return (["pdListen", "storeListen"] as const)
    .filter((name) => !isLoopback(config[name].host))
    .map((name) => {
      const listener = `${flagOf(name)} ${formatAddress(config[name])}`;
      return `${listener}: any client that can reach this port can read and write all keys`;
    });
}

function tlsProblem({ tlsCertificate, tlsKey, tlsCa }: KvConfig, origins: Origins): string | null {
  const missing = tlsCertificate === null ? "tlsCertificate" : tlsKey === null ? "tlsKey" : null;
  const given = (["tlsCertificate", "tlsKey", "tlsCa"] as const).find((name) => origins.has(name));
  if (missing === null || given === undefined) return null;
  if (tlsCertificate === null && tlsKey === null && tlsCa === null) return null;
  return `${origins.get(given)}: TLS also requires ${flagOf(missing)}`;
}
