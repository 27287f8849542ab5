// Parses the `store` setting: `embedded`, `tikv://HOST:PORT,HOST:PORT/KEYSPACE` or `postgres://…`.

import { err, ok } from "@sampan/env";
import { type Address, formatAddress, parseAddress } from "@sampan/env/parse";
import { type Kind, normalize } from "./kind.ts";
import { type PostgresLocation, parsePostgresLocation } from "./postgres-location.ts";

export interface ClusterLocation {
  /** PD endpoints. One reachable endpoint is enough. */
  readonly endpoints: readonly Address[];
  /** Null for a cluster with API V1. */
  readonly keyspace: string | null;
}

export type StoreLocation = ClusterLocation | PostgresLocation;

/** The names that PD accepts. */
const keyspaceName = /^[A-Za-z0-9_-]{1,20}$/;

/** The value is null for `embedded`. */
export const storeLocation: Kind<StoreLocation | null> = {
  name: "location",
  placeholder: "LOCATION",
  allowed:
    "embedded, postgres://USER@HOST:PORT/DATABASE, tikv://HOST:PORT,… or tikv://HOST:PORT,…/KEYSPACE",
  mayHoldSecret: (text) => /@|pass|pwd|postgres/i.test(text),
  parse(text) {
    if (normalize(text) === "embedded") return ok(null);
    if (/^postgres(ql)?:\/\//.test(normalize(text))) return parsePostgresLocation(text.trim());
    const parts = /^tikv:\/\/([^/]+)(?:\/([^/]*))?$/.exec(text.trim());
    if (parts === null) return err("is not a metadata store location");
    const [, members = "", keyspace = ""] = parts;
    if (keyspace !== "" && !keyspaceName.test(keyspace)) return err("has an invalid keyspace name");
    const endpoints: Address[] = [];
    for (const member of members.split(",")) {
      const parsed = parseAddress(member, { requireHost: true });
      if (!parsed.ok) return err(`contains ${JSON.stringify(member)}, which ${parsed.error}`);
      endpoints.push(parsed.value);
    }
    return ok({ endpoints, keyspace: keyspace === "" ? null : keyspace });
  },
};

/** The result has no password. */
export function formatStoreLocation(location: StoreLocation): string {
  return "endpoints" in location ? formatClusterLocation(location) : location.withoutPassword;
}

export function formatClusterLocation({ endpoints, keyspace }: ClusterLocation): string {
  const members = endpoints.map(formatAddress).join(",");
  return `tikv://${members}${keyspace === null ? "" : `/${keyspace}`}`;
}
