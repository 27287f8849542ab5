// Reads the password file and the TLS files. Each new connection reads them, so they can be rotated.

import { readFile, stat } from "node:fs/promises";
import { type ConnectionOptions, createSecureContext } from "node:tls";
import { errorCode, errorMessage, IoError } from "@sampan/env";
import { type ConnectionSettings, invalid } from "./connection-settings.ts";

/** Is called only if the server asks for a password. */
export async function readPassword(settings: ConnectionSettings): Promise<string> {
  const { password, passwordFile, address, user } = settings;
  if (password !== null) return password;
  const file = passwordFile === null ? null : await stat(passwordFile).catch(() => null);
  if (passwordFile !== null && file !== null) {
    if ((file.mode & 0o077) !== 0) {
      throw invalid(`others can access the password file ${passwordFile}; run chmod 600 on it`);
    }
    const found = findPassword(await readSetting("passfile", passwordFile), settings);
    if (found !== null) return found;
  }
  throw new IoError(
    "denied",
    `cannot connect to ${address}: the server requires a password for "${user}"; put it in ` +
      "PGPASSWORD, in the file that PGPASSFILE names or, with --store, in SAMPAN_STORE_PASSWORD",
  );
}

/** A line is `host:port:database:user:password`. `*` matches anything and `\` escapes. */
function findPassword(text: string, settings: ConnectionSettings): string | null {
  const { host, port, database, user } = settings;
  const hosts = host.startsWith("/") ? [host, "localhost"] : [host];
  const wanted = [hosts, [String(port)], [database], [user]];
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

export async function readTlsOptions(settings: ConnectionSettings): Promise<ConnectionOptions> {
  const { sslMode, sslRootCert, sslCert, sslKey, sslPassword } = settings;
  if ((sslCert === null) !== (sslKey === null)) throw invalid("set both sslcert and sslkey");
  const files: { ca?: string; cert?: string; key?: string; passphrase?: string } = {};
  if (sslRootCert !== null && sslRootCert !== "system") {
    files.ca = await readSetting("sslrootcert", sslRootCert);
    if (!files.ca.includes("CERTIFICATE-----")) {
      throw invalid(`the sslrootcert ${sslRootCert} holds no PEM certificate`);
    }
  }
  if (sslCert !== null) files.cert = await readSetting("sslcert", sslCert);
  if (sslKey !== null) files.key = await readSetting("sslkey", sslKey);
  if (sslPassword !== null) files.passphrase = sslPassword;
  try {
    const secureContext = createSecureContext(files);
    if (sslMode === "verify-full") return { secureContext, rejectUnauthorized: true };
    // As in libpq, a root certificate makes the weaker modes verify the chain but not the name.
    const rejectUnauthorized = sslRootCert !== null;
    return { secureContext, rejectUnauthorized, checkServerIdentity: () => undefined };
  } catch (error) {
    throw invalid(`cannot use sslcert and sslkey: ${errorMessage(error)}`);
  }
}

async function readSetting(name: string, path: string): Promise<string> {
  try {
    return (await readFile(path, "utf8")).replace(/^\uFEFF/, "");
  } catch (error) {
    throw invalid(`cannot read the ${name} ${path}: ${errorCode(error) ?? errorMessage(error)}`);
  }
}
