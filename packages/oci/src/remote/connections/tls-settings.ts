// Chooses the trusted CAs and the client certificate for each host. Parsing the system's CAs is
// slow and takes megabytes, so it happens at the first HTTPS request, and all clients of a process
// share the resulting TLS contexts.

import { hash, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { createSecureContext, type PeerCertificate, type SecureContext } from "node:tls";
import { type Clock, errorMessage, IoError } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import {
  type ClientCertificate,
  findHostDirectory,
  type HostCertificates,
  noCertificates,
  readHostDirectory,
  standardCertsDirs,
} from "./certs-directory.ts";
import { followSystemCas } from "./system-cas.ts";

export interface TlsOptions {
  /**
   * Limits `ca`, `clientCertificate` and `certDir` to this URL's host name, on any port. Other
   * hosts, such as blob storage, get no client certificate and may also use the system's CAs.
   */
  readonly registry?: URL;
  /** PEM certificates to trust instead of the system's. */
  readonly ca?: string;
  /**
   * The server must present the first certificate of this PEM text, whose names and issuer are then not
   * checked. It replaces all other options.
   */
  readonly serverCertificate?: string;
  /** Presented if the server requests one. It takes precedence over one from a directory. */
  readonly clientCertificate?: ClientCertificate;
  /** The registry's directory of `*.crt`, `*.cert` and `*.key` files. It replaces `certsDirs`. */
  readonly certDir?: string;
  /**
   * Directories in the `certs.d` layout. The default is to read only CAs from the standard ones: a
   * server must not lend the machine's client certificates to its users unless it is told to.
   */
  readonly certsDirs?: readonly string[];
  /**
   * Skips certificate verification, which lets an attacker on the network read and change
   * everything.
   */
  readonly insecure?: boolean;
}

/** Options of an HTTPS request. */
export interface TlsContext {
  readonly secureContext: SecureContext;
  /**
   * Identifies the context. Node's agents pool connections and TLS sessions by this option but not
   * by `secureContext`, so without it a renewed certificate might not be used.
   */
  readonly sessionIdContext: string;
  readonly checkServerIdentity?: (host: string, presented: PeerCertificate) => Error | undefined;
}

/** Returns the context for an `https://` URL. Throws IoError `unreachable` for a bad certificate. */
export type ContextFor = (url: URL) => TlsContext;

/** A host's directory is read again after this long, so a renewed certificate needs no restart. */
const rereadMs = 10_000;
/** For this long, a directory that cannot be read may be in the middle of a renewal. */
const renewalMsMax = 60_000;
/** The sizes of the two caches. */
const hostsMax = 256;
const contextsMax = 32;

interface HostContext {
  readonly context: TlsContext;
  readonly expiresAt: number;
  /** Set while the directory cannot be read. */
  readonly failedAt?: number;
}

export function createContextFor(clock: Pick<Clock, "monotonic">, options: TlsOptions): ContextFor {
  const { serverCertificate } = options;
  let pinned: TlsContext | undefined;
  if (serverCertificate !== undefined) return () => (pinned ??= pinnedContext(serverCertificate));
  const hosts = new BoundedCache<string, HostContext>({ max: hostsMax });
  return (url) => {
    const known = hosts.get(url.host);
    if (known !== undefined && clock.monotonic() < known.expiresAt) return known.context;
    const now = clock.monotonic();
    try {
      const context = sharedContext(settingsFor(url, options), url.host);
      hosts.set(url.host, { context, expiresAt: now + rereadMs });
      return context;
    } catch (error) {
      // The old context must not last, because it may trust a CA that has been removed.
      const failedAt = known?.failedAt ?? now;
      if (known === undefined || now - failedAt > renewalMsMax) throw error;
      hosts.set(url.host, { context: known.context, expiresAt: now + rereadMs, failedAt });
      return known.context;
    }
  };
}

function pinnedContext(pem: string): TlsContext {
  let expected: X509Certificate;
  try {
    expected = new X509Certificate(pem);
  } catch (error) {
    throw new IoError("unreachable", `the server certificate is invalid: ${errorMessage(error)}`);
  }
  return {
    secureContext: createSecureContext({ ca: expected.toString(), allowPartialTrustChain: true }),
    sessionIdContext: hash("sha256", expected.raw, "hex").slice(0, 32),
    // A certificate that may sign others would otherwise admit those too.
    checkServerIdentity: (host, { raw }) =>
      expected.raw.equals(raw) ? undefined : new Error(`${host} presents another certificate`),
  };
}

/** Returns the context that trusts the system's CAs and has no client certificate. */
export function systemContext(): SecureContext {
  return sharedContext({ system: true, cas: [], clientCertificate: null }, "the system")
    .secureContext;
}

interface ContextSettings extends HostCertificates {
  /** Whether the system's CAs are trusted in addition to `cas`. */
  readonly system: boolean;
}

function settingsFor(url: URL, options: TlsOptions): ContextSettings {
  const { registry, ca, certDir, certsDirs, insecure } = options;
  const isRegistry = registry === undefined || registry.hostname === url.hostname;
  const directory = certDir ?? findHostDirectory(certsDirs ?? standardCertsDirs(), url);
  const mayUseKey = certDir === undefined ? certsDirs !== undefined : isRegistry;
  const found =
    directory === null ? noCertificates : readHostDirectory(directory, mayUseKey ? "all" : "cas");
  const given = isRegistry ? options.clientCertificate : undefined;
  const clientCertificate = given ?? found.clientCertificate;
  if (insecure === true) return { system: false, cas: [], clientCertificate };
  if (ca === undefined || ca === "") return { system: true, cas: found.cas, clientCertificate };
  const isPinned = isRegistry && certDir === undefined;
  return { system: !isRegistry, cas: isPinned ? [ca] : [ca, ...found.cas], clientCertificate };
}

/** Returns the CAs that this machine trusts now. */
export const systemCas = followSystemCas();
const contexts = new BoundedCache<string, SecureContext>({ max: contextsMax });

function sharedContext(settings: ContextSettings, host: string): TlsContext {
  const system = settings.system ? systemCas() : { version: 0, cas: [] };
  const identity = JSON.stringify([settings, system.version]);
  const key = hash("sha256", identity, "hex").slice(0, 32);
  const cas = [...system.cas, ...settings.cas];
  const context = contexts.get(key) ?? buildContext({ ...settings, cas }, host);
  contexts.set(key, context);
  return { secureContext: context, sessionIdContext: key };
}

function buildContext(settings: HostCertificates, host: string): SecureContext {
  const ca = [...settings.cas];
  try {
    return createSecureContext({ ca, ...settings.clientCertificate });
  } catch (error) {
    const what = `the client certificate or key for ${host} is invalid: ${errorMessage(error)}`;
    throw new IoError("unreachable", what);
  }
}

/**
 * Returns the `servername` option of an HTTPS request to `host`. An IP address is not a valid server name
 * (RFC 6066). With an empty one, Node sends none and verifies the certificate against the address.
 */
export function serverNameFor(host: string): string {
  return isIP(host) === 0 ? host : "";
}
