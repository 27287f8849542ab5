// Parses a PostgreSQL connection URL far enough to separate its password from the rest. The store
// interprets the parameters. No error quotes any part of the URL.

import { err, ok, type Result } from "@sampan/env";

export interface PostgresLocation {
  /** May contain the password. Only the driver gets it. */
  readonly url: string;
  /** For messages and files. */
  readonly withoutPassword: string;
  readonly hasPassword: boolean;
  readonly parameters: ReadonlyMap<string, string>;
}

const urlCharactersMax = 8_192;
const urlParts = /^postgres(?:ql)?:\/\/(?:([^/?#]*)@)?([^/?#@]*)(\/[^?#@]*)?(?:\?([^#@]*))?$/i;
const hostAndPort = /^(?:\[[\w:.%]+\]|[^\s:[\]]*)(?::(\d{1,5}))?$/;
/** Also matches misspellings of `password`, which the store rejects later. */
const secretParameter = /pass|pwd|secret/i;

export function parsePostgresLocation(text: string): Result<PostgresLocation, string> {
  if (text.length > urlCharactersMax) return err(`is longer than ${urlCharactersMax} characters`);
  if (/\p{Cc}/u.test(text)) return err("contains a line break or another control character");
  const parts = urlParts.exec(text);
  const [, credentials = "", host = "", path = "", query = ""] = parts ?? [];
  const pairs = query.split("&").filter((pair) => pair !== "");
  // A parameter without a value may be the rest of a password.
  if (parts === null || !isDecodable(text) || pairs.some((pair) => !pair.includes("="))) {
    return err(
      "has a character that must be percent-encoded (/ as %2F, ? as %3F, # as %23, @ as %40, " +
        "& as %26, % as %25); a password in SAMPAN_STORE_PASSWORD needs no encoding",
    );
  }
  if (!host.split(",").every(isHostAndPort)) return err("has an invalid host or port");

  const [user = "", ...rest] = credentials.split(":");
  const password = rest.join(":");
  const isPublic = (pair: string) =>
    !secretParameter.test(decodeURIComponent(pair.split("=")[0] ?? ""));
  const format = (login: readonly string[], kept: readonly string[]): string => {
    const who = login.map((part) => encodeURIComponent(decodeURIComponent(part))).join(":");
    const tail = `${path}${kept.length === 0 ? "" : `?${kept.join("&")}`}`.replaceAll(" ", "%20");
    return `postgres://${who === "" ? "" : `${who}@`}${host}${tail}`;
  };
  const parameters = new URLSearchParams(query);
  return ok({
    url: format(password === "" ? [user] : [user, password], pairs),
    withoutPassword: format([user], pairs.filter(isPublic)),
    hasPassword: password !== "" || parameters.has("password"),
    parameters: new Map([...parameters].filter(([name]) => !secretParameter.test(name))),
  });
}

function isHostAndPort(text: string): boolean {
  const address = hostAndPort.exec(text);
  const port = Number(address?.[1] ?? 5432);
  return address !== null && port >= 1 && port <= 65_535;
}

function isDecodable(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}
