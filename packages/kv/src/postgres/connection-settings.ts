// Resolves a connection URL and the PG* variables as libpq does. The driver's own rules differ: it
// treats every sslmode as verify-full, and ignores the certificate variables.

import { IoError } from "@sampan/env";
import { parse } from "pg-connection-string";
import type { PostgresOptions } from "./contract.ts";

const sslModes = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"] as const;
export type SslMode = (typeof sslModes)[number];

export interface ConnectionSettings {
  /** A host name, an IP address, or the directory of a Unix socket. */
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string | null;
  readonly passwordFile: string | null;
  readonly database: string;
  readonly schema: string;
  readonly sslMode: SslMode;
  /** A file, or `system` for the default trust store. */
  readonly sslRootCert: string | null;
  readonly sslCert: string | null;
  readonly sslKey: string | null;
  readonly sslPassword: string | null;
  readonly applicationName: string;
  readonly serverOptions: string | null;
  readonly connectTimeoutMs: number | null;
  /** Names the store without its credentials. */
  readonly address: string;
}

/** The URL's parameters, each with the variable that is its default. */
const parameters = {
  host: "PGHOST",
  port: "PGPORT",
  user: "PGUSER",
  password: "PGPASSWORD",
  passfile: "PGPASSFILE",
  dbname: "PGDATABASE",
  sslmode: "PGSSLMODE",
  sslrootcert: "PGSSLROOTCERT",
  sslcert: "PGSSLCERT",
  sslkey: "PGSSLKEY",
  sslpassword: null,
  application_name: "PGAPPNAME",
  options: "PGOPTIONS",
  connect_timeout: "PGCONNECT_TIMEOUT",
  schema: null,
} as const;
type Parameter = keyof typeof parameters;

/** Variables of libpq that are not implemented, with the values that ask for more protection. */
const unsupportedProtections = {
  PGCHANNELBINDING: /^require$/,
  PGGSSENCMODE: /^require$/,
  PGREQUIREAUTH: /./,
  PGREQUIRESSL: /^1/,
  PGSSLCRL: /./,
  PGSSLCRLDIR: /./,
  PGSSLMINPROTOCOLVERSION: /^TLSv1\.3$/i,
};

const encodingHint = "percent-encode special characters in the password, such as / as %2F";

/** Fails with the `IoError` `invalid`, whose message never quotes the URL. */
export function resolveSettings({ url, variables = {} }: PostgresOptions): ConnectionSettings {
  const given = parseUrl(url.trim());
  const setting = (name: Parameter): string | null => {
    const variable = parameters[name];
    return given.get(name) || (variable !== null && variables[variable]) || null;
  };
  for (const [variable, values] of Object.entries(unsupportedProtections)) {
    if (values.test(variables[variable] ?? "")) {
      throw invalid(`${variable} is not supported; unset it, and use sslmode=verify-full`);
    }
  }
  const host = setting("host") ?? "localhost";
  if (host.includes(",")) throw invalid("name one host, the one that leads to the primary");
  const port = Number(setting("port") ?? 5432);
  if (!Number.isInteger(port) || port < 1 || port > 65_535) {
    throw invalid("the port must be 1 to 65535");
  }
  const user = setting("user") ?? variables["USER"];
  if (!user) throw invalid("there is no user; put it in the URL or set PGUSER");
  const database = setting("dbname") ?? user;
  const schema = setting("schema") ?? "sampan";
  if (!/^(?!pg_)[a-z_][a-z0-9_-]{0,62}$/.test(schema)) {
    throw invalid(
      "the schema must be up to 63 lowercase letters, digits, _ and -, and not start with a " +
        "digit or pg_",
    );
  }
  const sslRootCert = setting("sslrootcert");
  const connectSeconds = Number(setting("connect_timeout") ?? 0);
  if (!Number.isInteger(connectSeconds)) throw invalid("connect_timeout must be whole seconds");
  const sslMode = sslModeOf(setting("sslmode"), sslRootCert);
  const isSocket = host.startsWith("/");
  const shownHost = host.includes(":") ? `[${host}]` : encodeURIComponent(host);
  const home = variables["HOME"];
  return {
    host,
    port,
    user,
    password: setting("password"),
    passwordFile: setting("passfile") ?? (home ? `${home}/.pgpass` : null),
    database,
    schema,
    sslMode: isSocket ? "disable" : sslMode,
    sslRootCert,
    sslCert: setting("sslcert"),
    sslKey: setting("sslkey"),
    sslPassword: setting("sslpassword"),
    applicationName: setting("application_name") ?? "sampan",
    serverOptions: setting("options"),
    connectTimeoutMs: connectSeconds > 0 ? connectSeconds * 1000 : null,
    address: `postgres://${shownHost}:${port}/${encodeURIComponent(database)}?schema=${schema}`,
  };
}

function parseUrl(url: string): Map<string, string | null | undefined> {
  const parts = /^postgres(?:ql)?:\/\/([^/?#]*)(\/[^?#@]*)?(?:\?([^#]*))?$/i.exec(url);
  if (parts === null) {
    throw invalid(`expected postgres://USER:PASSWORD@HOST:PORT/DATABASE; ${encodingHint}`);
  }
  const [, authority = "", path = "/", query = ""] = parts;
  const given = new Map<string, string | null | undefined>();
  const pairs: string[][] = [];
  try {
    const { host, port, user, password } = parse(`postgres://${authority}/`);
    given.set("host", host).set("port", port).set("user", user).set("password", password);
    given.set("dbname", decodeURIComponent(path.slice(1)));
    // Unlike in a form, a plus sign is not a space.
    for (const pair of query.split("&")) pairs.push(pair.split("=").map(decodeURIComponent));
  } catch {
    throw invalid(`the URL is malformed or names several hosts; ${encodingHint}`);
  }
  for (const [name = "", ...value] of pairs) {
    if (name === "") continue;
    if (!Object.hasOwn(parameters, name)) {
      // What follows an unencoded question mark in a password must not be shown.
      const shown = /^[a-z_]+$/i.test(name) && !query.includes("@") ? ` "${name}"` : "";
      const known = Object.keys(parameters).join(", ");
      throw invalid(`unsupported parameter${shown}; the URL may have ${known}`);
    }
    given.set(name, value.join("="));
  }
  return given;
}

function sslModeOf(text: string | null, rootCert: string | null): SslMode {
  const name = text?.trim().toLowerCase() ?? (rootCert === "system" ? "verify-full" : "prefer");
  const mode = sslModes.find((each) => each === name);
  if (mode === undefined) throw invalid(`sslmode must be one of ${sslModes.join(", ")}`);
  // Anyone can get a certificate from a public authority, so only the name proves anything.
  if (rootCert === "system" && mode !== "verify-full") {
    throw invalid("sslrootcert=system requires sslmode=verify-full");
  }
  if (rootCert === null && mode === "verify-ca") {
    throw invalid("sslmode=verify-ca requires sslrootcert or PGSSLROOTCERT");
  }
  return mode;
}

export function invalid(reason: string): IoError {
  return new IoError("invalid", `invalid PostgreSQL connection settings: ${reason}`);
}
