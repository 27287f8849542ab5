// Reads the CA certificates that this machine trusts. Node 20 has no API for the system's store, so
// this reads the files of the common distributions, as Go (and therefore docker) does.

import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { rootCertificates } from "node:tls";

/** Only the first of these that exists is read. */
const bundleFiles: readonly string[] = [
  "/etc/ssl/certs/ca-certificates.crt", // Debian, Ubuntu, Arch
  "/etc/pki/tls/certs/ca-bundle.crt", // Fedora, Amazon Linux
  "/etc/ssl/ca-bundle.pem", // SUSE
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // RHEL
  "/etc/ssl/cert.pem", // Alpine, macOS
];
const directories: readonly string[] = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

export const pemFileBytesMax = 4 * 1024 * 1024;
const directoryFilesMax = 2_048;

/**
 * Returns Node's built-in CAs, the system's and those of NODE_EXTRA_CA_CERTS, each once.
 * SSL_CERT_FILE replaces the system's bundle and SSL_CERT_DIR its directories. As in OpenSSL, a file
 * that cannot be read is skipped.
 */
export function readSystemCas(variables: NodeJS.ProcessEnv = process.env): string[] {
  const { SSL_CERT_FILE, SSL_CERT_DIR, NODE_EXTRA_CA_CERTS, NODE_OPTIONS = "" } = variables;
  const bundle = SSL_CERT_FILE || bundleFiles.find(isSmallFile);
  const files = (SSL_CERT_DIR ? SSL_CERT_DIR.split(":") : directories).flatMap(filesIn);
  const paths = new Set([bundle, NODE_EXTRA_CA_CERTS, ...files]);
  // With this option, the operator has told Node not to trust its built-in CAs.
  const isSystemOnly = [...process.execArgv, NODE_OPTIONS].join().includes("--use-openssl-ca");
  const texts = [...(isSystemOnly ? [] : rootCertificates), ...[...paths].map(readOrEmpty)];
  const unique = new Map<string, string>();
  for (const certificate of texts.flatMap(splitCertificates)) {
    unique.set(certificate.replace(/\s+/g, ""), certificate);
  }
  return [...unique.values()];
}

/** OpenSSL stops at the first damaged certificate of a text, so each is passed to it separately. */
function splitCertificates(text: string): string[] {
  return text.match(/-----BEGIN (?:TRUSTED )?CERTIFICATE-----[^-]+-----END [A-Z ]+-----/g) ?? [];
}

function filesIn(directory: string): string[] {
  try {
    const names = readdirSync(directory).slice(0, directoryFilesMax);
    return names.map((name) => join(directory, name));
  } catch {
    return [];
  }
}

function isSmallFile(path: string): boolean {
  try {
    const stats = statSync(path);
    return stats.isFile() && stats.size <= pemFileBytesMax;
  } catch {
    return false;
  }
}

function readOrEmpty(path: string | undefined): string {
  try {
    return path !== undefined && isSmallFile(path) ? readFileSync(path, "latin1") : "";
  } catch {
    return "";
  }
}
