// Reads a registry's certificates in the layout of Docker and podman (containers-certs.d(5)): in the
// directory HOST[:PORT], `*.crt` are CAs, and `NAME.cert` with `NAME.key` is a client certificate.

import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { errorCode, errorMessage, IoError } from "@sampan/env";
import { isWholePem } from "@sampan/env/parse";
import { pemFileBytesMax } from "./system-cas.ts";

/** A certificate chain and its unencrypted private key, both as PEM. */
export interface ClientCertificate {
  readonly cert: string;
  readonly key: string;
}

export interface HostCertificates {
  readonly cas: readonly string[];
  readonly clientCertificate: ClientCertificate | null;
}

export const noCertificates: HostCertificates = { cas: [], clientCertificate: null };

const filesMax = 64;

/** Returns the `certs.d` directories of podman and Docker, in podman's order of precedence. */
export function standardCertsDirs(variables: NodeJS.ProcessEnv = process.env): string[] {
  const { USERPROFILE, HOME = USERPROFILE, XDG_CONFIG_HOME } = variables;
  const config = XDG_CONFIG_HOME || (HOME ? join(HOME, ".config") : "");
  const own = config === "" ? [] : [join(config, "containers/certs.d")];
  // On Windows, any user can create \etc.
  if (process.platform === "win32") return own;
  return [...own, "/etc/containers/certs.d", "/etc/docker/certs.d"];
}

/** Returns the first readable directory for the URL's host and port, or null. */
export function findHostDirectory(certsDirs: readonly string[], url: URL): string | null {
  // A URL may have "." or ".." as its host.
  if (url.host.startsWith(".")) return null;
  const names = url.port === "" ? [url.host, `${url.host}:443`] : [url.host];
  const candidates = certsDirs.flatMap((root) => names.map((name) => join(root, name)));
  return candidates.find(isReadableDirectory) ?? null;
}

function isReadableDirectory(path: string): boolean {
  try {
    readdirSync(path);
    return true;
  } catch {
    return false;
  }
}

/**
 * Reads one host's directory. Of several client certificates, the first by name is used. Throws
 * IoError `unreachable` if a file is unreadable or invalid, or if half of a pair is missing.
 */
export function readHostDirectory(directory: string, wanted: "all" | "cas"): HostCertificates {
  try {
    const names = readdirSync(directory).sort();
    if (names.length > filesMax) throw new Error(`it has more than ${filesMax} files`);
    const cas = names
      .filter((name) => name.endsWith(".crt"))
      .map((name) => readPem(directory, name));
    const half = wanted === "all" ? names.find((name) => /\.(?:cert|key)$/.test(name)) : undefined;
    if (half === undefined) return { cas, clientCertificate: null };
    const stem = half.replace(/\.\w+$/, "");
    const missing = [`${stem}.cert`, `${stem}.key`].find((name) => !names.includes(name));
    if (missing !== undefined) throw new Error(`${half} needs ${missing}`);
    const cert = readPem(directory, `${stem}.cert`);
    return { cas, clientCertificate: { cert, key: readPem(directory, `${stem}.key`) } };
  } catch (error) {
    const why = errorCode(error) === "ENOTDIR" ? "it is not a directory" : errorMessage(error);
    throw new IoError("unreachable", `cannot read the certificates in ${directory}: ${why}`);
  }
}

function readPem(directory: string, name: string): string {
  const path = join(directory, name);
  const stats = statSync(path);
  if (!stats.isFile() || stats.size > pemFileBytesMax) {
    throw new Error(`${name} is not a file of at most ${pemFileBytesMax} bytes`);
  }
  const text = readFileSync(path, "latin1");
  if (!isWholePem(text)) throw new Error(`${name} is not a PEM file`);
  return text;
}
