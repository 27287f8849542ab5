// Opens a logged-in FTP or FTPS connection. It is loaded on first use.
//
// The host name is resolved once and the checked address is used, and data connections go only to
// the address of the control connection. A server therefore cannot lead around the address guard.

import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { err, errorCode, errorMessage, IoError, ok, type Result } from "@sampan/env";
import { Client, FTPError } from "basic-ftp";
import type { Refusal } from "../source/source.ts";
import { checkHost } from "./allowed-hosts.ts";
import { decodeUrlPart, portOf, redactUrl, refusal } from "./file-request.ts";

const listingBytesMax = 16 * 1024 * 1024;

export interface FtpOptions {
  readonly hosts: readonly string[] | null;
  readonly stallMs: number;
  readonly mayReach: ((address: string, host: string) => boolean) | null;
  readonly tlsFor: (url: URL) => ConnectionOptions;
}

export interface FtpSession {
  readonly client: Client;
  /** Relative to the login directory, unless the URL's path starts with `//` or `/%2F`. */
  readonly path: string;
  close(): void;
}

/** Runs `use` on a new session. The session stays open only if `use` calls `keep`. */
export async function withFtp<Value>(
  url: URL,
  options: FtpOptions,
  signal: AbortSignal,
  use: (session: FtpSession, keep: () => void) => Promise<Value>,
): Promise<Result<Value, Refusal>> {
  const denied = checkHost(url, options.hosts);
  if (denied !== null) return err(denied);
  const path = decodeUrlPart(url.pathname.slice(1));
  const user = decodeUrlPart(url.username) || "anonymous";
  const password = decodeUrlPart(url.password) || (url.username === "" ? "anonymous@" : "");
  if (/[\r\n\0]/.test(path + user + password)) {
    return err(refusal(400, "invalid FTP URL: it contains a line break or a NUL byte"));
  }
  const limits = { allowSeparateTransferHost: false, maxListingBytes: listingBytesMax };
  let client = new Client(options.stallMs, limits);
  const close = (): void => {
    signal.removeEventListener("abort", close);
    client.close();
  };
  signal.addEventListener("abort", close);
  let isKept = false;
  try {
    const name = url.hostname.replace(/^\[|\]$/g, "");
    const host = await checkedAddress(name, `${url.hostname}:${portOf(url)}`, options.mayReach);
    signal.throwIfAborted();
    const access = { host, port: portOf(url), user, password };
    if (url.protocol === "ftp:") await client.access(access);
    else {
      const servername = isIP(name) === 0 ? { servername: name } : {};
      const secureOptions = { ...options.tlsFor(url), ...servername, host };
      try {
        await client.access({ ...access, secure: "implicit", secureOptions });
      } catch (error) {
        // A greeting in plain text means that the server expects AUTH TLS.
        if (!/wrong version number|packet length too long/.test(errorMessage(error))) throw error;
        client.close();
        signal.throwIfAborted();
        client = new Client(options.stallMs, limits);
        await client.access({ ...access, secure: true, secureOptions });
      }
    }
    const keep = (): void => {
      isKept = true;
    };
    return ok(await use({ client, path, close }, keep));
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof FTPError) return err(refusalOf(url, error.code));
    throw ftpError(url, error, "unreachable");
  } finally {
    if (!isKept) close();
  }
}

export function ftpError(url: URL, error: unknown, code: string): IoError {
  if (error instanceof IoError) return error;
  const cause = errorMessage(error).trim().slice(0, 200);
  const isStall = errorCode(error) === "ETIMEDOUT" || cause.startsWith("Timeout");
  return new IoError(isStall ? "stalled" : code, `cannot read ${redactUrl(url)}: ${cause}`, error);
}

async function checkedAddress(
  name: string,
  host: string,
  mayReach: FtpOptions["mayReach"],
): Promise<string> {
  const found = await lookup(name, { all: true });
  if (mayReach !== null && !found.every(({ address }) => mayReach(address, host))) {
    throw new IoError("forbidden", `connections to ${name} are not allowed`);
  }
  // Only one address is tried, and many FTP servers do not listen on IPv6.
  return (found.find(({ family }) => family === 4) ?? found[0])?.address ?? name;
}

/** The server's own text is left out, because it may repeat the login. */
function refusalOf(url: URL, code: number): Refusal {
  const say = (status: number, cause: string) =>
    refusal(status, `${redactUrl(url)} returned FTP ${code}: ${cause}`);
  if (code === 530) return say(401, "the login was refused");
  if (code === 550) return say(404, "no such file, or no permission to read it");
  return code < 500 ? say(503, "try again later") : say(502, "the command was refused");
}
