// Turns the flags and DFGET_* variables of `dfget` into a request, or a usage error.

import { basename, join, sep } from "node:path";
import { err, ok, type Result } from "@sampan/env";
import { isFileName } from "@sampan/env/files";
import type { LogLevel } from "@sampan/env/node";
import { parseBoolean, parseDuration, parseSize } from "@sampan/env/parse";
import { type Dfget, parseFileDigest, parseIncludes, signatureOf } from "@sampan/server/dfget";
import { InvalidArgumentError } from "commander";
import type { ArtifactFlags } from "../artifact/get-request.ts";
import { CommandFailure } from "../failure.ts";
import { cleanSecret, expectParsed, parseHostPort, rejectUnused } from "../input.ts";
import { readJoinToken } from "../secret-source.ts";
import type { Terminal } from "../terminal.ts";
import { readVersion } from "../version.ts";
import { type HubFlag, hubFlags, readHubRequest } from "./hub-request.ts";

type TextFlag =
  | HubFlag
  | "caFile"
  | "timeout"
  | "rateLimit"
  | "connections"
  | "maxFiles"
  | "maxConcurrentRequests"
  | "agent"
  | "tag"
  | "application"
  | "logLevel"
  | "storageSecurityToken"
  | "storageInsecureSkipVerify"
  | "storageEndpoint"
  | "storageRegion"
  | "storageAccessKeyId"
  | "storageAccessKeySecret"
  | "storageSessionToken";

export type GetFlags = Readonly<
  Partial<
    Record<TextFlag | "url" | "output" | "o" | "digest" | "token" | "joinTokenFile", string> &
      Record<"header" | "filteredQueryParam" | "includeFiles" | "supernode", readonly string[]> &
      Record<"overwrite" | "recursive" | "disableBackToSource" | "progress", boolean> &
      Record<"forceHardLink" | "transferFromDfdaemon" | "console" | "plainHttp", boolean>
  >
>;

export interface GetRequest extends Dfget {
  readonly showsProgress: boolean;
  readonly logLevel: LogLevel;
}

const defaultAgent = "127.0.0.1:4001";
const schemes = ["http:", "https:", "ftp:", "ftps:", "s3:", "hf:", "oci:"];
const connectionsMax = 32;
const concurrentFilesMax = 64;
const filesMax = 1_000_000;
const rateMin = 1024;
/** S3 accepts clocks that differ by this much, so a signature lasts this much longer. */
const clockSkewMsMax = 15 * 60_000;
/** Node's timers overflow after 24.8 days. */
const timeoutMsMax = 24 * 86_400_000;

export async function readRequest(
  argument: string | undefined,
  flags: GetFlags,
  terminal: Terminal,
): Promise<GetRequest> {
  const { environment } = terminal;
  const text = (name: TextFlag) => flags[name] ?? cleanSecret(environment[variableOf(name)]);
  const read = <Value>(name: TextFlag, fallback: string, parse: (text: string) => Value): Value => {
    const origin = flags[name] === undefined ? variableOf(name) : flagOf(name);
    return naming(origin, () => parse(text(name) ?? fallback));
  };
  const isSet = (name: string): boolean => {
    const value = environment[variableOf(name)]?.trim() || "false";
    return naming(variableOf(name), () => parseSwitch(value));
  };

  if (argument !== undefined) rejectUnused({ "--url": flags.url }, "beside a URL argument");
  const url = parseUrl(argument ?? flags.url);
  const hub = url.protocol === "hf:" ? await readHubRequest(url, text, environment) : undefined;
  const isArtifact = url.protocol === "oci:";
  const isTree = flags.recursive === true || hub?.path === "" || url.pathname.endsWith("/");
  const isDirectory = isArtifact || isTree;
  if (flags.recursive === true && !isArtifact && !url.pathname.endsWith("/")) url.pathname += "/";
  const given = (names: readonly (keyof GetFlags)[]) =>
    Object.fromEntries(names.map((name) => [flagOf(name), flags[name]]));
  if (isDirectory) rejectUnused(given(["digest"]), "on a directory");
  else
    rejectUnused(
      given(["includeFiles", "maxFiles", "maxConcurrentRequests"]),
      "without --recursive",
    );
  if (url.protocol !== "s3:") rejectUnused(given(storageFlags), "without an s3:// URL");
  if (hub === undefined) rejectUnused(given(hubFlags), "without an hf:// URL");
  if (url.protocol.startsWith("ftp")) rejectUnused(given(["header"]), "on an FTP source");
  if (isArtifact) rejectUnused(given(httpFlags), "on an artifact");
  else rejectUnused(given(["plainHttp", "caFile"]), "without an oci:// URL");
  const plainHttp = flags.plainHttp ?? isSet("plainHttp");
  if (flags.plainHttp) rejectUnused(given(["caFile"]), "with --plain-http");
  const artifact = isArtifact
    ? await readArtifactUrl(terminal, url, { plainHttp, caFile: text("caFile") })
    : undefined;

  const agent = read("agent", defaultAgent, (address) =>
    address.trim().toLowerCase() === "off" ? null : parseHostPort(address, defaultAgent, ["http"]),
  );
  const timeoutMs = read("timeout", "2h", parseTimeout);
  const rate = read("rateLimit", "0", parseRate);
  const logLevel = read("logLevel", "info", parseLogLevel);
  const isLink = flags.forceHardLink ?? isSet("forceHardLink");
  if (isLink) rejectUnused(given(["transferFromDfdaemon"]), "with --force-hard-link");
  const isStream = rate !== null || (flags.transferFromDfdaemon ?? isSet("transferFromDfdaemon"));
  // Headers are part of a file's identity, so each label has a swarm of its own.
  const labels = (["application", "tag"] as const)
    .map((name) => [`x-dragonfly-${name}`, encodeURIComponent(text(name) ?? "")] as const)
    .filter(([, value]) => value !== "");
  const include = flags.includeFiles && (await parseIncludes(flags.includeFiles));
  if (include?.ok === false) throw new CommandFailure(`--include-files ${include.error}`, 2);
  const { digest } = flags;
  const name = artifact?.repository ?? (hub?.path || hub?.repository);
  const folder = name !== undefined && isDirectory ? basename(name) : undefined;
  return {
    file: {
      url: url.href,
      headers: [...(flags.header ?? []).map(parseHeader), ...labels],
      filteredQueryParams: flags.filteredQueryParam ?? signatureOf(url).params,
    },
    hub,
    artifact,
    output: outputOf(flags.output ?? flags.o ?? folder, url, isDirectory),
    overwrite: flags.overwrite ?? isSet("overwrite"),
    digest:
      digest === undefined
        ? null
        : naming("--digest", () => expectParsed(digest, parseFileDigest(digest), "sha256:HEX")),
    timeoutMs,
    rate,
    delivery: isLink ? "link" : isStream ? "stream" : "copy",
    connections: read("connections", "4", countUpTo(connectionsMax)),
    directory: isDirectory
      ? {
          filesMax: read("maxFiles", hub || artifact ? "10000" : "100", countUpTo(filesMax)),
          concurrentFiles: read("maxConcurrentRequests", "5", countUpTo(concurrentFilesMax)),
          ...(include && { include: include.value }),
        }
      : null,
    agent: agent === null ? null : { address: agent, required: text("agent") !== undefined },
    peer: await readPeer(flags, environment),
    disableBackToSource: flags.disableBackToSource ?? isSet("disableBackToSource"),
    s3: {
      endpoint: text("storageEndpoint"),
      region: text("storageRegion"),
      accessKeyId: text("storageAccessKeyId"),
      secretAccessKey: text("storageAccessKeySecret"),
      sessionToken: text("storageSessionToken") ?? text("storageSecurityToken"),
      validMs: (timeoutMs ?? timeoutMsMax) + clockSkewMsMax,
      variables: environment,
    },
    insecure: url.protocol === "s3:" && read("storageInsecureSkipVerify", "false", parseSwitch),
    logLevel: (flags.console ?? isSet("console")) ? logLevel : "error",
    showsProgress: flags.progress !== false && !isSet("noProgress"),
  };
}

async function readArtifactUrl(
  terminal: Terminal,
  url: URL,
  flags: ArtifactFlags,
): Promise<Dfget["artifact"]> {
  if (url.username !== "" || url.password !== "" || url.search !== "" || url.hash !== "") {
    const remedy = `log in with \`sampan login ${url.host}\``;
    throw new CommandFailure(`an oci:// URL has no login, query or fragment; ${remedy}`, 2);
  }
  const { readArtifact } = await import("../artifact/get-request.ts");
  return await readArtifact(terminal, `${url.host}${url.pathname}`, flags);
}

const httpFlags = ["header", "filteredQueryParam", "tag", "application"] as const;

const storageFlags = [
  "storageEndpoint",
  "storageRegion",
  "storageAccessKeyId",
  "storageAccessKeySecret",
  "storageSessionToken",
  "storageSecurityToken",
  "storageInsecureSkipVerify",
] as const;

function flagOf(name: string): string {
  return `--${name.replace(/[A-Z]/g, "-$&").toLowerCase()}`;
}

function variableOf(name: string): string {
  return `DFGET_${name.replace(/[A-Z]/g, "_$&").toUpperCase()}`;
}

/** Puts the flag or variable in front of a parser's error. */
function naming<Value>(origin: string, parse: () => Value): Value {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error;
    throw new CommandFailure(`${origin}: ${error.message}`, 2);
  }
}

/** The errors do not quote the text, which may contain a password or a signature. */
function parseUrl(text: string | undefined): URL {
  const example = "such as https://example.com/file.bin";
  if (text === undefined) throw new CommandFailure(`name the URL to download, ${example}`, 2);
  if (!/^\s*[a-z][a-z\d+.-]*:\/\/[^/]/i.test(text) || !URL.canParse(text)) {
    throw new CommandFailure(`the URL is not valid; it needs a scheme and a host, ${example}`, 2);
  }
  const url = new URL(text);
  if (schemes.includes(url.protocol)) return url;
  const supported = "use http, https, ftp, ftps, s3, hf or oci";
  throw new CommandFailure(`${url.protocol}// URLs are not supported; ${supported}`, 2);
}

function parseHeader(text: string): readonly [string, string] {
  const [, name, value] = /^\s*([\w!#$%&'*+.^`|~-]+)\s*:([\t -~\x80-\xff]*)\s*$/.exec(text) ?? [];
  if (name !== undefined && value !== undefined) return [name.toLowerCase(), value.trim()];
  throw new CommandFailure("--header: expected 'Name: value' on one line, in Latin letters", 2);
}

function outputOf(given: string | undefined, url: URL, isDirectory: boolean): string {
  if (given === "" || given === "-") {
    throw new CommandFailure("--output needs a path; standard output is not supported", 2);
  }
  const isInFolder = given === undefined || given.endsWith("/") || given.endsWith(sep);
  if (given !== undefined && (isDirectory || !isInFolder)) return given;
  if (isDirectory) {
    throw new CommandFailure("the URL names a directory; say where to save it with --output", 2);
  }
  const name = decodeOrKeep(url.pathname.slice(url.pathname.lastIndexOf("/") + 1));
  if (/^\.*$/.test(name) || !isFileName(name)) {
    throw new CommandFailure("the URL does not end with a file name; give one with --output", 2);
  }
  return join(given ?? ".", name);
}

function decodeOrKeep(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

async function readPeer(
  flags: GetFlags,
  environment: Terminal["environment"],
): Promise<Dfget["peer"]> {
  const named = flags.supernode ?? [environment["DFGET_SUPERNODE"] ?? ""];
  const addresses = named.flatMap((list) => list.split(/[\s,]+/)).filter((each) => each !== "");
  if (addresses.length === 0) {
    rejectUnused(
      { "--token": flags.token, "--join-token-file": flags.joinTokenFile },
      "without --supernode",
    );
    return null;
  }
  const supernodes = naming(flags.supernode ? "--supernode" : "DFGET_SUPERNODE", () =>
    addresses.map((address) => parseHostPort(address, "s1.example.com:8002", [])),
  );
  const path = flags.joinTokenFile ?? environment["SAMPAN_JOIN_TOKEN_FILE"];
  const token = await readJoinToken(environment, { token: flags.token, path });
  if (token !== undefined) return { supernodes, token, version: readVersion() };
  throw new CommandFailure("--supernode needs a join token, in --token or SAMPAN_JOIN_TOKEN", 2);
}

function parseSwitch(text: string): boolean {
  return expectParsed(text, parseBoolean(text), "true or false");
}

function parseLogLevel(text: string): LogLevel {
  const name = text.toLowerCase().replace("trace", "debug");
  const level = (["debug", "info", "warn", "error"] as const).find((each) => each === name);
  return expectParsed(
    text,
    level ? ok(level) : err("is not a level"),
    "debug, info, warn or error",
  );
}

function parseTimeout(text: string): number | null {
  const expected = "a duration such as 30m, or 0 for no limit";
  const ms = expectParsed(text, parseDuration(text), expected);
  return expectParsed(text, ms > timeoutMsMax ? err("exceeds 24 days") : ok(ms), expected) || null;
}

function parseRate(text: string): number | null {
  const expected = "bytes per second, such as 20MiB";
  const rate = expectParsed(text, parseSize(text.replace(/\/s\s*$/i, "")), expected);
  if (rate === 0) return null;
  return expectParsed(text, rate < rateMin ? err("is less than 1KiB") : ok(rate), expected);
}

function countUpTo(max: number): (text: string) => number {
  return (text) => {
    const count = /^\s*\d+\s*$/.test(text) ? Number(text) : 0;
    const parsed: Result<number, string> =
      count >= 1 && count <= max ? ok(count) : err("is not allowed");
    return expectParsed(text, parsed, `a whole number from 1 to ${max}`);
  };
}
