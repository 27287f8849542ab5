// Splits a connection URL into its parameters, and lists the parameters that are known. The names are
// those of libpq's "Connection Strings".

import { IoError } from "@sampan/env";
import { parse } from "pg-connection-string";

/**
 * The parameters that are implemented, each with the variable that is its default. Some of libpq's
 * variables are left out here and below, because they must not stop an installation of 0.3.0, which
 * ignored them.
 */
const parameters = {
  host: "PGHOST",
  hostaddr: null,
  port: "PGPORT",
  user: "PGUSER",
  password: "PGPASSWORD",
  passfile: "PGPASSFILE",
  dbname: "PGDATABASE",
  sslmode: "PGSSLMODE",
  sslrootcert: "PGSSLROOTCERT",
  sslcert: "PGSSLCERT",
  sslkey: "PGSSLKEY",
  sslcrl: "PGSSLCRL",
  sslcrldir: "PGSSLCRLDIR",
  sslpassword: null,
  sslnegotiation: null,
  ssl_min_protocol_version: "PGSSLMINPROTOCOLVERSION",
  ssl_max_protocol_version: "PGSSLMAXPROTOCOLVERSION",
  channel_binding: "PGCHANNELBINDING",
  require_auth: "PGREQUIREAUTH",
  target_session_attrs: null,
  load_balance_hosts: "PGLOADBALANCEHOSTS",
  application_name: "PGAPPNAME",
  fallback_application_name: null,
  options: "PGOPTIONS",
  connect_timeout: "PGCONNECT_TIMEOUT",
  keepalives: null,
  keepalives_idle: null,
  schema: null,
} as const;
export type Parameter = keyof typeof parameters;

/** Protections that are not implemented: the variable, and the values that ask for nothing. */
const unsupported: Readonly<Record<string, readonly [string | null, RegExp]>> = {
  gssencmode: ["PGGSSENCMODE", /^(disable|prefer|)$/],
  requirepeer: [null, /^$/],
  requiressl: ["PGREQUIRESSL", /^(?!1)/],
  sslcertmode: [null, /^(allow|)$/],
  sslsni: [null, /^1?$/],
  // This one is Prisma's.
  sslaccept: [null, /^accept_invalid_certs$/],
};

/** These protect nothing, and tune only what this client does not have or decides by itself. */
const ignored = new Set([
  ...["client_encoding", "keepalives_interval", "keepalives_count", "tcp_user_timeout"],
  ...["sslcompression", "krbsrvname", "gsslib", "gssdelegation", "max_protocol_version"],
  // Supabase and Vercel print these for Prisma and node-postgres.
  ...["pgbouncer", "connection_limit", "pool_timeout", "socket_timeout", "statement_cache_size"],
  ...["supa", "workaround", "uselibpqcompat"],
]);

const encodingHint = "percent-encode special characters in the password, such as / as %2F";

/** Returns a parameter from the URL, else from its variable, else null. */
export type Lookup = (name: Parameter) => string | null;

/** Fails with the `IoError` `invalid`, whose message never quotes the URL. */
export function readParameters(
  url: string,
  variables: Readonly<Record<string, string | undefined>>,
): Lookup {
  const given = parseUrl(url.trim());
  for (const [name, [variable, harmless]] of Object.entries(unsupported)) {
    const source = given.has(name) ? name : variable;
    if (source !== null && !harmless.test(given.get(name) ?? variables[source] ?? "")) {
      throw invalid(`${source} is not supported; unset it, and use sslmode=verify-full`);
    }
  }
  const lookup: Lookup = (name) => {
    const variable = parameters[name];
    return given.get(name) || (variable !== null && variables[variable]) || null;
  };
  // `ssl=true` is JDBC's spelling, which libpq accepts too. It must not weaken a stricter setting.
  const isStricter =
    /^\s*verify/i.test(lookup("sslmode") ?? "") || lookup("sslrootcert") === "system";
  if (given.has("ssl") && !isStricter) given.set("sslmode", "require");
  return lookup;
}

function parseUrl(url: string): Map<string, string> {
  const parts = /^postgres(?:ql)?:\/\/([^/?#]*@)?([^/?#@]*)(\/[^?#@]*)?(?:\?([^#]*))?$/i.exec(url);
  if (parts === null) {
    throw invalid(`expected postgres://USER:PASSWORD@HOST:PORT/DATABASE; ${encodingHint}`);
  }
  const [, login = "", hosts = "", path = "/", query = ""] = parts;
  const given = new Map<string, string>();
  const pairs: string[][] = [];
  try {
    const { user = "", password = "" } = parse(`postgres://${login}host/`);
    given.set("user", user).set("password", password);
    const servers = hosts.split(",").map(parseServer);
    given.set("host", servers.map(({ host }) => host).join(","));
    const ports = servers.map(({ port }) => port);
    if (ports.some((port) => port !== "")) given.set("port", ports.join(","));
    given.set("dbname", decodeURIComponent(path.slice(1)));
    // Unlike in a form, a plus sign is not a space.
    for (const pair of query.split("&")) pairs.push(pair.split("=").map(decodeURIComponent));
  } catch {
    throw invalid(`the URL is malformed; ${encodingHint}`);
  }
  for (const [name = "", ...rest] of pairs) {
    const value = rest.join("=");
    if (name === "" || ignored.has(name)) continue;
    const isSsl = name === "ssl" && value === "true";
    if (isSsl || Object.hasOwn(parameters, name) || Object.hasOwn(unsupported, name)) {
      given.set(name, value);
    } else {
      // What follows an unencoded question mark in a password must not be shown.
      const shown = /^[a-z_]+$/i.test(name) && !query.includes("@") ? ` "${name}"` : "";
      const known = Object.keys(parameters).join(", ");
      throw invalid(`unsupported parameter${shown}; the URL may have ${known}`);
    }
  }
  return given;
}

function parseServer(text: string): { readonly host: string; readonly port: string } {
  const parts = /^(?:\[([^\]]+)\]|([^:[\]]*))(?::(\d*))?$/.exec(text);
  if (parts === null) throw new SyntaxError("expected HOST:PORT");
  return { host: decodeURIComponent(parts[1] ?? parts[2] ?? ""), port: parts[3] ?? "" };
}

export function invalid(reason: string): IoError {
  return new IoError("invalid", `invalid PostgreSQL connection settings: ${reason}`);
}
