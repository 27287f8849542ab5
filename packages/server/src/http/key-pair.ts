// Reads and validates a TLS certificate and its private key from PEM files.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { hostname } from "node:os";
import { createSecureContext } from "node:tls";
import { err, errorMessage, ok, type Result } from "@sampan/env";
import { isWholePem } from "@sampan/env/parse";
import type { KeyPair } from "@sampan/registry";
import { readTextFile } from "../text-file.ts";

export interface KeyPairFiles {
  readonly certificate: string;
  readonly key: string;
}

/** The error is one line for the operator, with the file and the cause. */
export async function readKeyPair(files: KeyPairFiles): Promise<Result<KeyPair, string>> {
  const certificate = await readPem(files.certificate);
  if (!certificate.ok) return certificate;
  const key = await readPem(files.key);
  if (!key.ok) return key;
  const pair = { certificate: certificate.value, key: key.value };
  const problem = problemOf(pair, files);
  return problem === null ? ok(pair) : err(problem);
}

/** Returns a warning if the certificate is expired, not yet valid or about to expire. */
export function warningOf({ certificate }: KeyPair, nowMs: number): string | null {
  const { subject, validFrom, validTo } = new X509Certificate(certificate);
  const whose = `the TLS certificate of ${subject.replace(/\n/g, ", ")}`;
  if (Date.parse(validTo) <= nowMs) return `${whose} expired on ${validTo}; clients will reject it`;
  if (Date.parse(validFrom) > nowMs) return `${whose} is not valid before ${validFrom}`;
  const days = Math.floor((Date.parse(validTo) - nowMs) / dayMs);
  if (days >= daysLeftMin) return null;
  return `${whose} expires in ${days < 2 ? "less than 2" : days} days, on ${validTo}`;
}

/**
 * Returns the origin `url` with a host that the certificate is valid for: its own, or else the first
 * name in the certificate. If there are only wildcards and none matches this machine, `url` is returned.
 */
export function urlForCertificate({ certificate }: KeyPair, url: string): string {
  const parsed = new X509Certificate(certificate);
  const isValidFor = (host: string) => (isIP(host) ? parsed.checkIP(host) : parsed.checkHost(host));
  const entries = parsed.subjectAltName?.split(", ") ?? [];
  const names = entries.flatMap(
    (entry) => /^(?:DNS|IP Address):([\w.:-]+)$/.exec(entry)?.[1] ?? [],
  );
  if (!URL.canParse(url)) return url;
  const named = new URL(url);
  const host = [named.hostname.replace(/[[\]]/g, ""), ...names, hostname()].find(isValidFor);
  if (host !== undefined) named.hostname = isIP(host) === 6 ? `[${host}]` : host;
  return named.origin;
}

const dayMs = 24 * 60 * 60_000;
/**
 * Automatic renewal usually happens with 30 days left, so fewer than this suggests that it failed.
 */
const daysLeftMin = 14;

/** A bundle of all public CAs has about 200 KiB. */
const pemBytesMax = 16 * 1024 * 1024;

/** Reads a PEM file and normalizes its encoding and line endings for OpenSSL. */
export async function readPem(path: string): Promise<Result<string, string>> {
  const file = await readTextFile(path, { noun: "PEM file", bytesMax: pemBytesMax });
  if (!file.ok) return file;
  const { text } = file.value;
  const isCut = text.includes("-----BEGIN ") && !isWholePem(text);
  return isCut ? err(`${path}: ends in the middle of a PEM block`) : ok(text);
}

export async function readAuthorities(path: string): Promise<Result<string, string>> {
  const pem = await readPem(path);
  if (!pem.ok || /-----BEGIN (TRUSTED )?CERTIFICATE-----/.test(pem.value)) return pem;
  return err(`${path}: contains no PEM certificate`);
}

function problemOf({ certificate, key }: KeyPair, files: KeyPairFiles): string | null {
  const first = attempt(() => new X509Certificate(certificate));
  if (first === null) return `${files.certificate}: contains no PEM certificate`;
  if (/^-----BEGIN ENCRYPTED|^Proc-Type: .*ENCRYPTED/m.test(key)) {
    return `${files.key}: the key is encrypted; provide an unencrypted key that only this user can read`;
  }
  const opened = attempt(() => createPrivateKey(key));
  if (opened === null) return `${files.key}: contains no PEM private key`;
  if (!first.checkPrivateKey(opened)) {
    return (
      `${files.key}: does not match the first certificate in ${files.certificate}, which must ` +
      "be the server's certificate"
    );
  }
  try {
    createSecureContext({ cert: certificate, key });
    return null;
  } catch (error) {
    return `${files.certificate}: cannot be used for TLS: ${errorMessage(error)}`;
  }
}

/** Returns null if parsing fails. OpenSSL's error text would not help an operator. */
function attempt<Value>(parse: () => Value): Value | null {
  try {
    return parse();
  } catch {
    return null;
  }
}
