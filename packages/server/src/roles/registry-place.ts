// Describes where a registry runs, so that a copy of its store can find it.

import { hostname, networkInterfaces } from "node:os";
import type { Arrival } from "@sampan/registry";
import { placeOf } from "@sampan/registry/meta";
import { type Config, localUrl, schemeOf } from "../config/config.ts";
import { locateStore } from "../storage/fingerprints.ts";
import type { Records } from "../storage/records.ts";

/** A host with more addresses is recorded under the first ones. */
const addressesMax = 3;

export async function describePlace(config: Config, records: Records): Promise<Arrival> {
  const location = await locateStore(records, config);
  const { fingerprint, isShared } = location;
  const { externalUrl } = config;
  const urls = hostsOf(config).map((host) =>
    localUrl({ ...config.listen, host }, schemeOf(config)),
  );
  const place = placeOf(location, { host: hostname(), urls, externalUrl });
  return { place, fingerprint, isShared };
}

function hostsOf({ listen }: Config): string[] {
  // A port that the system chose belongs to another program after the next restart.
  if (listen.port === 0) return [];
  if (!["", "0.0.0.0", "::"].includes(listen.host)) return [listen.host];
  const outer = listInterfaces().filter(({ internal, scopeid }) => !internal && !scopeid);
  const ipv4 = outer.filter(({ family }) => family === "IPv4");
  const hosts = (ipv4.length > 0 ? ipv4 : outer).map(({ address }) => address);
  return hosts.length === 0 ? ["127.0.0.1"] : hosts.slice(0, addressesMax);
}

/** A service that may not open netlink sockets cannot list them. */
function listInterfaces() {
  try {
    return Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  } catch {
    return [];
  }
}
