// One connection to an LDAP server, with limits on time and size. A connection serves one operation
// of the registry and is then closed, so no request can inherit another user's bind.

import { type Env, errorCode, errorMessage } from "@sampan/env";
import { Client, type Filter, type Entry as RawEntry, ResultCodeError } from "ldapts";
import { idAttributes } from "../users/entry-identity.core.ts";
import type { Entry } from "./entry.core.ts";
import { DirectoryError, type Scope, type Server } from "./settings.core.ts";
import { openSocket } from "./socket.ts";

/** Active Directory returns at most 1,000 entries to one request, and OpenLDAP 500. */
const pageSize = 250;
const receivedBytesMax = 16 * 1024 * 1024;
const searchesMax = 20_000;
/** The library otherwise decodes bytes that happen to be UTF-8, and drops a byte order mark. */
const binaryAttributes = [...idAttributes, "objectSid"].flatMap((name) => [
  name,
  name.toLowerCase(),
]);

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
  busy: 51,
  unavailable: 52,
  unwillingToPerform: 53,
} as const;

const requiresTls = "the server requires TLS; use an ldaps:// URL, or turn on ldap_start_tls";
const explanations: Readonly<Record<number, string>> = {
  [resultCodes.sizeLimitExceeded]: "more entries match than the server's size limit allows",
  [resultCodes.strongerAuthRequired]: requiresTls,
  [resultCodes.confidentialityRequired]: requiresTls,
  [resultCodes.referral]:
    "the server refers to another server, and referrals are not followed; check the DN, or use " +
    "that server or a global catalog",
  [resultCodes.noSuchObject]: "the entry does not exist, or the search account cannot read it",
  [resultCodes.invalidDnSyntax]: "the DN is not valid",
  [resultCodes.invalidCredentials]: "invalid credentials",
  [resultCodes.busy]: "the server is busy",
  [resultCodes.unavailable]: "the server is unavailable",
};

export interface Search {
  readonly base: string;
  readonly scope: Scope;
  readonly filter: Filter;
  readonly attributes: readonly string[];
  /**
   * The search stops after this many entries, or at the server's own limit. With `all`, it fails at that
   * limit instead, and is not paged, because OpenLDAP allows a connection one paged search at a time.
   */
  readonly entriesMax: number | "all";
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
  const endMs = env.clock.monotonic() + server.operationMs;
  const attempt = async <V>(what: string, request: () => Promise<V>): Promise<V> => {
    try {
      return await request();
    } catch (error) {
      const code = error instanceof ResultCodeError ? error.code : null;
      throw new DirectoryError(`cannot ${what} ${url.href}: ${causeOf(error)}`, code);
    }
  };
  const socket = await attempt("connect to", () => openSocket(env, server));
  let isHandedOver = false;
  const handOver = () => {
    // The library reconnects by itself, without StartTLS or a bind. That would expose a password, and an
    // anonymous search may find nothing, which would look as if the user had been removed.
    if (isHandedOver || socket.readyState !== "open") {
      throw new Error("the server closed the connection");
    }
    isHandedOver = true;
    let receivedBytes = 0;
    return socket.on("data", (chunk: Buffer) => {
      receivedBytes += chunk.length;
      if (receivedBytes <= receivedBytesMax) return;
      socket.destroy(new Error(`the server sent more than ${receivedBytesMax} bytes`));
    });
  };
  // The socket already has the TLS that it needs, so the library must treat it as a plain one.
  const client = new Client({
    url: `ldap://${url.host}`,
    timeout: timeoutMs,
    createConnection: handOver,
  });
  const deadline = env.clock.timer(Math.max(0, endMs - env.clock.monotonic()), () =>
    socket.destroy(new Error("the operation timed out")),
  );
  let searches = 0;
  try {
    return await body({
      bind: (dn, password) => attempt(`bind as "${dn}" at`, () => client.bind(dn, password)),
      search: (search) =>
        attempt(`search "${search.base}" at`, () => {
          searches += 1;
          if (searches > searchesMax) throw new Error(`it takes more than ${searchesMax} searches`);
          return runSearch(client, search);
        }),
    });
  } finally {
    deadline.cancel();
    // The unbind request is written at once. The server sends no response to it.
    client.unbind().catch(() => undefined);
    socket.destroy();
  }
}

async function runSearch(client: Client, search: Search): Promise<Entry[]> {
  const { base, scope, filter, entriesMax } = search;
  const options = {
    scope,
    filter,
    attributes: [...search.attributes],
    explicitBufferAttributes: binaryAttributes,
  };
  // The library hides the result sizeLimitExceeded if the request has a limit of its own.
  if (entriesMax === "all") return (await client.search(base, options)).searchEntries.map(entryOf);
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
