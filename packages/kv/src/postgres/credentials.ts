// Reads the password file and the TLS files. Each new connection reads them, so they can be rotated.

import { readFile, stat } from "node:fs/promises";
import { type ConnectionOptions, createSecureContext } from "node:tls";
import { isDeepStrictEqual } from "node:util";
import { type Env, err, errorCode, errorMessage, IoError, ok } from "@sampan/env";
import { Reloadable } from "@sampan/env/async";
import { isWholePem } from "@sampan/env/parse";
import { type ConnectionSettings, isSocket, type Server } from "./connection-settings.ts";
import { invalid } from "./connection-url.ts";

/** Once a method has succeeded, it returns its last good result while a file is unusable. */
export interface Credentials {
  /** Is called only if the server asks for a password. */
  password(): Promise<string>;
  tls(): Promise<ConnectionOptions>;
}

export function createCredentials(
  env: Env,
  settings: ConnectionSettings,
  server: Server,
): Credentials {
  const fromFile = follow(env, "database password", () => readPasswordFile(settings, server));
  let last: Tls | null = null;
  const tls = follow(env, "TLS configuration of the database", async () => {
    const files = await readTlsFiles(settings);
    // A bundle of CAs takes long to parse.
    if (last === null || !isDeepStrictEqual(files, last.files)) {
      last = { files, options: tlsOptionsOf(settings, files) };
    }
    return last;
  });
  return {
    password: async () => (await settings.readPassword?.()) ?? settings.password ?? fromFile(),
    tls: async () => (await tls()).options,
  };
}

function follow<Value>(env: Env, noun: string, load: () => Promise<Value>): () => Promise<Value> {
  const read = () => load().then(ok, (error: unknown) => err(errorMessage(error)));
  let followed: Reloadable<Value> | null = null;
  return async () => {
    if (followed !== null) return followed.latest();
    const first = await load();
    followed ??= new Reloadable<Value>(env, { noun, first, read, mustSettle: true });
    return first;
  };
}

async function readPasswordFile(settings: ConnectionSettings, server: Server): Promise<string> {
  const { passwordFile, address, user } = settings;
  const file = passwordFile === null ? null : await stat(passwordFile).catch(() => null);
  if (passwordFile !== null && file !== null) {
    if ((file.mode & 0o077) !== 0) {
      throw invalid(`others can access the password file ${passwordFile}; run chmod 600 on it`);
    }
    const found = findPassword(await readSetting("passfile", passwordFile), settings, server);
    if (found) return found;
  }
  throw new IoError(
    "denied",
    `cannot connect to ${address}: the server requires a password for "${user}"; put it in ` +
      "PGPASSWORD, in the file that PGPASSFILE names or, with --store, in SAMPAN_STORE_PASSWORD",
  );
}

/** A line is `host:port:database:user:password`. `*` matches anything and `\` escapes. */
function findPassword(text: string, settings: ConnectionSettings, server: Server): string | null {
  const hosts = isSocket(server) ? [server.host, "localhost"] : [server.host];
  const wanted = [hosts, [String(server.port)], [settings.database], [settings.user]];
  const plain = (field: string) => field.replace(/\\(.)/g, "$1");
  for (const line of text.split(/\r?\n/)) {
    const fields = [...`${line}:`.matchAll(/((?:\\.|[^:\\])*):/g)].map((match) => match[1] ?? "");
    const matches = wanted.every(
      (names, index) => fields[index] === "*" || names.includes(plain(fields[index] ?? "")),
    );
    if (matches && fields[4] !== undefined) return plain(fields[4]);
  }
  return null;
}

interface Tls {
  /** Shows a change, because a TLS context cannot be compared. */
  readonly files: { ca?: string | string[]; cert?: string; key?: string; passphrase?: string };
  readonly options: ConnectionOptions;
}

async function readTlsFiles(settings: ConnectionSettings): Promise<Tls["files"]> {
  const { systemCas, sslRootCert, sslCert, sslKey, sslPassword } = settings;
  if ((sslCert === null) !== (sslKey === null)) throw invalid("set both sslcert and sslkey");
  const files: Tls["files"] = {};
  if (sslRootCert !== null && sslRootCert !== "system") {
    files.ca = await readPem("sslrootcert", sslRootCert);
    if (!files.ca.includes("CERTIFICATE-----")) {
      throw invalid(`the sslrootcert ${sslRootCert} holds no PEM certificate`);
    }
  }
  if (sslRootCert === "system" && systemCas !== null) files.ca = [...systemCas()];
  if (sslCert !== null) files.cert = await readPem("sslcert", sslCert);
  if (sslKey !== null) files.key = await readPem("sslkey", sslKey);
  if (sslPassword !== null) files.passphrase = sslPassword;
  return files;
}

function tlsOptionsOf(settings: ConnectionSettings, files: Tls["files"]): ConnectionOptions {
  const { sslMode, sslRootCert, tlsVersionMin: minVersion, tlsVersionMax: maxVersion } = settings;
  try {
    const secureContext = createSecureContext({ ...files, minVersion, maxVersion });
    // As in libpq, a root certificate makes the weaker modes verify the chain but not the name.
    const checks =
      sslMode === "verify-full"
        ? { rejectUnauthorized: true }
        : { rejectUnauthorized: sslRootCert !== null, checkServerIdentity: () => undefined };
    return { secureContext, ...checks };
  } catch (error) {
    throw invalid(`cannot use sslcert and sslkey: ${errorMessage(error)}`);
  }
}

async function readPem(name: string, path: string): Promise<string> {
  const text = await readSetting(name, path);
  if (!isWholePem(text)) throw invalid(`the ${name} ${path} is not a complete PEM file`);
  return text;
}

async function readSetting(name: string, path: string): Promise<string> {
  try {
    return (await readFile(path, "utf8")).replace(/^\uFEFF/, "");
  } catch (error) {
    throw invalid(`cannot read the ${name} ${path}: ${errorCode(error) ?? errorMessage(error)}`);
  }
}
