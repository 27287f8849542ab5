// Reads the password file and the TLS files. Each new connection reads them, so they can be rotated.

import { stat } from "node:fs/promises";
import { type ConnectionOptions, createSecureContext } from "node:tls";
import { isDeepStrictEqual } from "node:util";
import { type Env, err, errorMessage, IoError, ok } from "@sampan/env";
import { Reloadable } from "@sampan/env/async";
import { type ConnectionSettings, isSocket, type Server } from "./connection-settings.ts";
import { invalid } from "./connection-url.ts";
import { readSetting, readTlsFiles, type TlsFiles } from "./tls-files.ts";

/** Once a method has succeeded, it returns its last good result while a file is unusable. */
export interface Credentials {
  /** Is called only if the server asks for a password. */
  password(): Promise<string>;
  tls(): Promise<ConnectionOptions>;
  /** Is like `tls`, without the default client certificate. */
  anonymousTls(): Promise<ConnectionOptions>;
}

export function createCredentials(
  env: Env,
  settings: ConnectionSettings,
  server: Server,
): Credentials {
  const fromFile = follow(env, "database password", () => readPasswordFile(settings, server));
  let lastFiles: TlsFiles = {};
  function followTls(own: ConnectionSettings): () => Promise<ConnectionOptions> {
    let last: Tls | null = null;
    const tls = follow(env, "TLS configuration of the database", async () => {
      const files = await readTlsFiles(own, lastFiles);
      // A bundle of CAs takes long to parse.
      if (last === null || !isDeepStrictEqual(files, last.files)) {
        last = { files, options: tlsOptionsOf(own, files) };
      }
      lastFiles = files;
      return last;
    });
    return async () => (await tls()).options;
  }
  return {
    password: async () => (await settings.readPassword?.()) ?? settings.password ?? fromFile(),
    tls: followTls(settings),
    anonymousTls: followTls({ ...settings, defaultIdentityDirectory: null }),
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
    // Windows has access lists instead of modes, so libpq skips this check there too.
    if (process.platform !== "win32" && (file.mode & 0o077) !== 0) {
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
  readonly files: TlsFiles;
  readonly options: ConnectionOptions;
}

function tlsOptionsOf(settings: ConnectionSettings, files: TlsFiles): ConnectionOptions {
  const { sslMode, tlsVersionMin: minVersion, tlsVersionMax: maxVersion } = settings;
  try {
    const secureContext = createSecureContext({ ...files, minVersion, maxVersion });
    // As in libpq, a root certificate makes the weaker modes verify the chain but not the name.
    const checks =
      sslMode === "verify-full"
        ? { rejectUnauthorized: true }
        : { rejectUnauthorized: files.ca !== undefined, checkServerIdentity: () => undefined };
    return { secureContext, ...checks };
  } catch (error) {
    throw invalid(`cannot use sslcert, sslkey or sslcrl: ${errorMessage(error)}`);
  }
}
