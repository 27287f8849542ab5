// One connection to an LDAP server, with limits on time and size. A connection serves one operation
// of the registry and is then closed, so no request can inherit another user's bind.

import { connect as connectTcp, isIP, type Socket } from "node:net";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { type Env, errorCode, errorMessage } from "@sampan/env";
import { createContextFor } from "@sampan/oci/remote";
import { Client, type Filter, type Entry as RawEntry, ResultCodeError } from "ldapts";
import { idAttributes } from "../users/entry-identity.core.ts";
import type { Entry } from "./entry.core.ts";
import { DirectoryError, type Scope, type Server } from "./settings.core.ts";

/** Active Directory returns at most 1,000 entries to one request, and OpenLDAP 500. */
const pageSize = 250;
const receivedBytesMax = 16 * 1024 * 1024;
/** A whole operation may take this many times the timeout of one request. */
const operationTimeouts = 4;

/** Result codes of RFC 4511, appendix A. */
export const resultCodes = {
  sizeLimitExceeded: 4,
  strongerAuthRequired: 8,
  referral: 10,
  confidentialityRequired: 13,
  constraintViolation: 19,
  noSuchObject: 32,
  invalidDnSyntax: 34,
  inappropriateAuthentication: 48,
  invalidCredentials: 49,
  unwillingToPerform: 53,
} as const;

const explanations: Readonly<Record<number, string>> = {
  [resultCodes.strongerAuthRequired]: "the server requires TLS; use an ldaps:// URL",
  [resultCodes.confidentialityRequired]: "the server requires TLS; use an ldaps:// URL",
  [resultCodes.referral]:
    "the server refers to another server, and referrals are not followed; check the DN, or use " +
    "that server or a global catalog",
  [resultCodes.noSuchObject]: "the entry does not exist, or the search account cannot read it",
  [resultCodes.invalidDnSyntax]: "the DN is not valid",
  [resultCodes.invalidCredentials]: "invalid credentials",
};

export interface Search {
  readonly base: string;
  readonly scope: Scope;
  readonly filter: Filter;
  readonly attributes: readonly string[];
  /** The search stops after this many entries. */
  readonly entriesMax: number;
}

/** Both methods throw DirectoryError. */
export interface Connection {
  bind(dn: string, password: string): Promise<void>;
  /** Ignores references to other servers, which would have to be given the search password. */
  search(search: Search): Promise<Entry[]>;
}

export async function withConnection<T>(
  env: Env,
  server: Server,
  body: (connection: Connection) => Promise<T>,
): Promise<T> {
  const { url, timeoutMs } = server;
  let socket: Socket | undefined;
  const open = <Opened extends Socket>(connect: () => Opened): Opened => {
    // The library reconnects by itself, without a bind. An anonymous search may find nothing, which
    // would look as if the user had been removed.
    if (socket !== undefined) throw new Error("the server closed the connection");
    const opened = connect();
    socket = opened;
    let receivedBytes = 0;
    opened.on("data", (chunk: Buffer) => {
      receivedBytes += chunk.length;
      if (receivedBytes <= receivedBytesMax) return;
      opened.destroy(new Error(`the server sent more than ${receivedBytesMax} bytes`));
    });
    return opened;
  };
  const host = url.hostname.replace(/^\[|\]$/g, "");
  const port = Number(url.port);
  const client = new Client({
    url: url.href,
    timeout: timeoutMs,
    connectTimeout: timeoutMs,
    createConnection: () => open(() => connectTcp({ host, port, noDelay: true })),
    createSecureConnection: () =>
      open(() => connectTls({ host, port, ...tlsOptions(env, server, host) })),
  });
  const deadline = env.clock.timer(timeoutMs * operationTimeouts, () =>
    socket?.destroy(new Error("the operation timed out")),
  );
  const attempt = async <V>(what: string, request: () => Promise<V>): Promise<V> => {
    try {
      return await request();
    } catch (error) {
      const code = error instanceof ResultCodeError ? error.code : null;
      throw new DirectoryError(`cannot ${what} at ${url.href}: ${causeOf(error)}`, code);
    }
  };
  try {
    return await body({
      bind: (dn, password) => attempt(`bind as "${dn}"`, () => client.bind(dn, password)),
      search: (search) => attempt(`search "${search.base}"`, () => runSearch(client, search)),
    });
  } finally {
    deadline.cancel();
    // The unbind request is written at once. The server sends no response to it.
    client.unbind().catch(() => undefined);
    socket?.destroy();
  }
}

function tlsOptions(env: Env, { url, verifyCert }: Server, host: string): ConnectionOptions {
  const contextFor = createContextFor(env.clock, { insecure: !verifyCert });
  return {
    secureContext: contextFor(url).secureContext,
    rejectUnauthorized: verifyCert,
    ...(isIP(host) === 0 ? { servername: host } : {}),
  };
}

async function runSearch(client: Client, search: Search): Promise<Entry[]> {
  const { base, scope, filter, entriesMax } = search;
  const options = {
    scope,
    filter,
    attributes: [...search.attributes],
    // The library otherwise decodes bytes that happen to be UTF-8, and drops a byte order mark.
    explicitBufferAttributes: idAttributes.flatMap((name) => [name, name.toLowerCase()]),
  };
  if (entriesMax <= pageSize) {
    const { searchEntries } = await client.search(base, { ...options, sizeLimit: entriesMax });
    return searchEntries.slice(0, entriesMax).map(entryOf);
  }
  const entries: Entry[] = [];
  const paging = { paged: { pageSize }, sizeLimit: entriesMax };
  for await (const page of client.searchPaginated(base, { ...options, ...paging })) {
    for (const raw of page.searchEntries) entries.push(entryOf(raw));
    if (entries.length >= entriesMax) break;
  }
  return entries.slice(0, entriesMax);
}

export function entryOf({ dn, ...raw }: RawEntry): Entry {
  const attributes = new Map<string, Buffer[]>();
  const nextRanges = new Map<string, number>();
  for (const [description, value] of Object.entries(raw)) {
    const values = [value].flat().map((each) => Buffer.from(each));
    // Active Directory returns the first part of a long list as `memberOf;range=0-1499`.
    const [name = "", range = ""] = description.toLowerCase().split(";range=");
    if (values.length === 0) continue;
    attributes.set(name, values);
    const last = /^\d+-(\d+)$/.exec(range)?.[1];
    if (last !== undefined) nextRanges.set(name, Number(last) + 1);
  }
  return { dn, attributes, nextRanges };
}

const causeCharsMax = 300;

function causeOf(error: unknown): string {
  const message = errorMessage(error).slice(0, causeCharsMax);
  if (error instanceof ResultCodeError) {
    const detail = message.replace(/\s*Code: 0x\w+$/, "").replace(/\p{C}/gu, "");
    return `${explanations[error.code] ?? detail} (LDAP result code ${error.code})`;
  }
  if (/timed out|timeout/i.test(message)) return "the server did not respond within ldap_timeout";
  const code = errorCode(error) ?? "";
  if (code === "ECONNREFUSED") return "connection refused";
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") return "the certificate is for another host name";
  if (/CERT|SIGNATURE/.test(code)) {
    return `the certificate is not trusted (${message}); add its CA with NODE_EXTRA_CA_CERTS`;
  }
  if (message.startsWith("Connection closed")) return "the server closed the connection";
  return message.replace(/^Socket error\..*\n/, "") || code;
}
