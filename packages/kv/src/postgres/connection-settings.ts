// Resolves a connection URL and the PG* variables as libpq does. The driver's own rules differ: it
// treats every sslmode as verify-full, and ignores the certificate variables.

import { isIP } from "node:net";
import { userInfo } from "node:os";
import type { SecureVersion } from "node:tls";
import { invalid, type Lookup, type Parameter, readParameters } from "./connection-url.ts";
import type { PostgresOptions } from "./contract.ts";

const sslModes = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"] as const;
export type SslMode = (typeof sslModes)[number];
const targets = ["any", "read-write", "primary", "read-only", "standby", "prefer-standby"] as const;
export type Target = (typeof targets)[number];
const authMethods = ["password", "md5", "scram-sha-256", "none", "gss", "sspi", "oauth"] as const;
export type AuthMethod = (typeof authMethods)[number];
const tlsVersions = ["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"] as const;

export interface Server {
  /** A host name, an IP address, or the directory of a Unix socket. */
  readonly host: string;
  /** The IP address to connect to, if `host` is only the name in the certificate. */
  readonly hostAddress: string | null;
  readonly port: number;
}

export interface ConnectionSettings {
  /** Has at least one entry. */
  readonly servers: readonly Server[];
  readonly target: Target;
  readonly shufflesServers: boolean;
  readonly user: string;
  readonly password: string | null;
  readonly readPassword: (() => Promise<string | null>) | null;
  readonly passwordFile: string | null;
  readonly database: string;
  readonly schema: string;
  /** Does not apply to a Unix socket. */
  readonly sslMode: SslMode;
  /** A file, or `system` for the default trust store. */
  readonly sslRootCert: string | null;
  readonly systemCas: (() => readonly string[]) | null;
  readonly sslCert: string | null;
  readonly sslKey: string | null;
  readonly sslCrl: string | null;
  readonly sslCrlDirectory: string | null;
  /** The directory of the default `root.crt` and `root.crl`, or null if they do not apply. */
  readonly defaultTrustDirectory: string | null;
  /** The directory of the default `postgresql.crt` and `postgresql.key`. */
  readonly defaultIdentityDirectory: string | null;
  readonly sslPassword: string | null;
  readonly sslNegotiation: "postgres" | "direct";
  readonly tlsVersionMin: SecureVersion;
  readonly tlsVersionMax: SecureVersion;
  readonly channelBinding: "disable" | "prefer" | "require";
  /** The ways in which the server may authenticate this client. */
  readonly authMethods: readonly AuthMethod[];
  readonly applicationName: string;
  readonly serverOptions: string | null;
  readonly connectTimeoutMs: number | null;
  /** The idle time before TCP keepalives. It is 0 for the system's default, and null for none. */
  readonly keepAliveMs: number | null;
  /** Names the store without its credentials. */
  readonly address: string;
}

/** Fails with the `IoError` `invalid`, whose message never quotes the URL. */
export function resolveSettings(options: PostgresOptions): ConnectionSettings {
  const { url, variables = {}, readPassword = null, systemCas = null } = options;
  const setting = readParameters(url, variables);
  const choice = <Word extends string>(name: Parameter, words: readonly Word[], usual: Word) =>
    oneOf(name, setting(name) ?? usual, words);
  const whole = (name: Parameter, usual: number): number => {
    const value = Number(setting(name) ?? usual);
    if (!Number.isInteger(value)) throw invalid(`${name} must be a whole number`);
    return Math.max(value, 0);
  };
  const servers = serversOf(setting);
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
  const sslMode = sslModeOf(setting("sslmode"), sslRootCert);
  const sslNegotiation = choice("sslnegotiation", ["postgres", "direct"], "postgres");
  const allowsPlainText = ["disable", "allow", "prefer"].includes(sslMode);
  // A server that lacks direct negotiation would otherwise be reached in plain text.
  if (sslNegotiation === "direct" && allowsPlainText) {
    throw invalid("sslnegotiation=direct requires sslmode=require, verify-ca or verify-full");
  }
  const home = variables["HOME"] || (options.variables && homeOfAccount());
  const tlsDirectory = home ? `${home}/.postgresql` : null;
  // In the weaker modes, libpq answers a failed check with plain text, which is worse than no check.
  const skipsDefaultTrust = allowsPlainText || setting("sslmode") === "no-verify";
  const hosts = servers.map(formatServer).join(",");
  return {
    servers,
    target: choice("target_session_attrs", targets, "any"),
    shufflesServers: choice("load_balance_hosts", ["disable", "random"], "disable") === "random",
    user,
    password: setting("password"),
    readPassword,
    passwordFile: setting("passfile") ?? (home ? `${home}/.pgpass` : null),
    database,
    schema,
    sslMode: servers.every(isSocket) ? "disable" : sslMode,
    sslRootCert,
    systemCas,
    sslCert: setting("sslcert"),
    sslKey: setting("sslkey"),
    sslCrl: setting("sslcrl"),
    sslCrlDirectory: setting("sslcrldir"),
    defaultTrustDirectory: skipsDefaultTrust || sslRootCert === "system" ? null : tlsDirectory,
    defaultIdentityDirectory: tlsDirectory,
    sslPassword: setting("sslpassword"),
    sslNegotiation,
    tlsVersionMin: choice("ssl_min_protocol_version", tlsVersions, "TLSv1.2"),
    tlsVersionMax: choice("ssl_max_protocol_version", tlsVersions, "TLSv1.3"),
    channelBinding: choice("channel_binding", ["disable", "prefer", "require"], "prefer"),
    authMethods: authMethodsOf(setting("require_auth")),
    applicationName:
      setting("application_name") ?? setting("fallback_application_name") ?? "sampan",
    serverOptions: setting("options"),
    connectTimeoutMs: whole("connect_timeout", 0) * 1000 || null,
    keepAliveMs: whole("keepalives", 1) === 0 ? null : whole("keepalives_idle", 0) * 1000,
    address: `postgres://${hosts}/${encodeURIComponent(database)}?schema=${schema}`,
  };
}

/** A service may run without `HOME`, and a container's user may have no account. */
function homeOfAccount(): string | null {
  try {
    return userInfo().homedir;
  } catch {
    return null;
  }
}

export function isSocket({ host, hostAddress }: Server): boolean {
  return hostAddress === null && host.startsWith("/");
}

export function formatServer({ host, port }: Server): string {
  return `${isIP(host) === 6 ? `[${host}]` : encodeURIComponent(host)}:${port}`;
}

function serversOf(setting: Lookup): Server[] {
  const list = (name: Parameter) => setting(name)?.split(",") ?? [];
  const [hosts, addresses, ports] = [list("host"), list("hostaddr"), list("port")];
  const count = hosts.length || addresses.length || 1;
  if (addresses.length > 0 && addresses.length !== count) {
    throw invalid("give one hostaddr for each host");
  }
  if (ports.length > 1 && ports.length !== count) {
    throw invalid("give one port, or one for each host");
  }
  return Array.from({ length: count }, (_, at) => {
    const port = Number(ports[ports.length > 1 ? at : 0] || 5432);
    if (!Number.isInteger(port) || port < 1 || port > 65_535) {
      throw invalid("the port must be 1 to 65535");
    }
    const hostAddress = addresses[at]?.trim() || null;
    if (hostAddress !== null && isIP(hostAddress) === 0) {
      throw invalid("hostaddr must be an IP address");
    }
    return { host: hosts[at]?.trim() || hostAddress || "localhost", hostAddress, port };
  });
}

function sslModeOf(text: string | null, rootCert: string | null): SslMode {
  const name = text ?? (rootCert === "system" ? "verify-full" : "prefer");
  // This is node-postgres's name for it, which guides to Heroku and RDS use.
  const mode = name === "no-verify" ? "require" : oneOf("sslmode", name, sslModes);
  // Anyone can get a certificate from a public authority, so only the name proves anything.
  if (rootCert === "system" && mode !== "verify-full") {
    throw invalid("sslrootcert=system requires sslmode=verify-full");
  }
  return mode;
}

/** The list names either the methods that are allowed or, each after `!`, those that are not. */
function authMethodsOf(text: string | null): readonly AuthMethod[] {
  if (text === null) return authMethods;
  const isNegated = text.startsWith("!");
  const named = text.split(",").map((entry) => {
    if (entry.startsWith("!") !== isNegated) {
      throw invalid("require_auth cannot mix methods with and without !");
    }
    return oneOf("require_auth", entry.replace(/^!/, ""), authMethods);
  });
  return authMethods.filter((method) => named.includes(method) !== isNegated);
}

function oneOf<Word extends string>(name: Parameter, text: string, words: readonly Word[]): Word {
  const word = words.find((each) => each.toLowerCase() === text.trim().toLowerCase());
  if (word === undefined) throw invalid(`${name} must be one of ${words.join(", ")}`);
  return word;
}
