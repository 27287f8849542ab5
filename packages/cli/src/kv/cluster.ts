// The options and client setup shared by the `sampan kv` verbs.

import { errorCode, errorMessage } from "@sampan/env";
import type { NodeEnv } from "@sampan/env/node";
import type {
  Entry,
  FoundKinds,
  KeyRange,
  KvClient,
  MemberList,
  TlsIdentity,
} from "@sampan/kv/client";
import type { KeyMode } from "@sampan/kv/core";
import type { Command } from "commander";
import { CommandFailure } from "../failure.ts";
import { parseHostPort, readPem } from "../input.ts";
import { shellWord } from "../program-name.ts";
import type { Terminal } from "../terminal.ts";

export interface ClusterOptions {
  readonly pd?: string;
  readonly keyspace?: string;
  readonly caFile?: string;
  readonly clientCertificate?: string;
  readonly clientKey?: string;
  readonly json?: boolean;
  /** Set by a command that runs for long enough to see PD's members replaced. */
  readonly members?: MemberList;
}

export interface KeyOptions extends ClusterOptions {
  readonly txn?: boolean;
  readonly raw?: boolean;
  readonly hex?: boolean;
}

/** The operations that the raw API and a transaction have in common. */
export interface Keys {
  get(key: Uint8Array): Promise<Buffer | null>;
  put(key: Uint8Array, value: Uint8Array): void | Promise<void>;
  delete(key: Uint8Array): void | Promise<void>;
  scan(
    range: KeyRange,
    options: { readonly reverse?: boolean; readonly pageEntries?: number },
  ): AsyncIterable<Entry>;
}

const defaultPd = "127.0.0.1:2379";

export function addClusterOptions(command: Command, { withKeyspace = true } = {}): Command {
  command.option(
    "--pd <HOST:PORT,…>",
    `placement driver (PD) addresses [SAMPAN_PD, default: ${defaultPd}]`,
  );
  if (withKeyspace) {
    command.option("--keyspace <NAME>", "keyspace in an API V2 cluster, such as DEFAULT");
  }
  return addTlsOptions(command).option("--json", "print JSON");
}

export function addTlsOptions(command: Command): Command {
  return command
    .option("--ca-file <FILE>", "use TLS and trust the CAs in this PEM file")
    .option("--client-certificate <FILE>", "client certificate for mutual TLS (PEM)")
    .option("--client-key <FILE>", "private key of that certificate (PEM)");
}

export function addKeyOptions(command: Command): Command {
  return addClusterOptions(command)
    .option("--txn", "use the transactional API")
    .option("--raw", "use the raw API; default: detected from the cluster")
    .option("--hex", "read and print keys and values as hexadecimal");
}

/** Returns the `HOST:PORT` of at least one PD member. */
export function pdAddresses(terminal: Terminal, { pd }: ClusterOptions): readonly string[] {
  const list = pd ?? (terminal.environment["SAMPAN_PD"] || defaultPd);
  const addresses = list.trim().replace(/,$/, "").split(",");
  return addresses.map((address) => parseHostPort(address, defaultPd, ["http", "https"]));
}

/**
 * Adds the user's connection flags to the `sampan kv` commands that a message quotes in backticks.
 * Without them, a pasted command would act on the default cluster.
 */
export function forSameCluster(text: string, options: ClusterOptions): string {
  const flags = Object.entries({
    "--pd": options.pd,
    "--ca-file": options.caFile,
    "--client-certificate": options.clientCertificate,
    "--client-key": options.clientKey,
  }).flatMap(([flag, value]) => (value === undefined ? [] : [flag, shellWord(value)]));
  return text.replace(/`sampan kv [^`]+(?=`)/g, (command) => [command, ...flags].join(" "));
}

export async function createClientEnv(terminal: Terminal): Promise<NodeEnv> {
  const { createNodeEnv } = await import("@sampan/env/node");
  const stream = terminal.logStream === null ? {} : { stream: terminal.logStream };
  return createNodeEnv({
    service: "kv",
    log: { level: "error", format: "pretty", ...stream },
  });
}

/** Throws if the error is about addresses of another cluster, which no retry would end. */
export function refuseMismatch(error: unknown): void {
  if (errorCode(error) === "cluster-mismatch")
    throw new CommandFailure(`--pd: ${errorMessage(error)}`);
}

/** Runs `body` with a connected client, and turns client errors into one-line failures. */
export async function withClient<Value>(
  terminal: Terminal,
  options: ClusterOptions,
  body: (client: KvClient) => Promise<Value>,
): Promise<Value> {
  const { isRefusal, openClient } = await import("@sampan/kv/client");
  const env = await createClientEnv(terminal);
  const { keyspace } = options;
  const endpoints = pdAddresses(terminal, options);
  const transport = await transportOf(options);
  const naming = keyspace === undefined ? {} : { keyspace };
  const opened = { endpoints, retryTimeoutMs, openMs, ...naming };
  const client = await openClient(env, { transport }, opened).catch((error: unknown) => {
    refuseMismatch(error);
    const addresses = endpoints.join(", ");
    const others =
      endpoints.length > 1 ? `; ${afterLoss}` : "; if PD has other members, list them too";
    const why = errorMessage(error);
    if (isRefusal(error, "no-keyspace")) throw new CommandFailure(why);
    throw new CommandFailure(`cannot reach the cluster at ${addresses} (--pd): ${why}${others}`, 3);
  });
  try {
    return await body(client);
  } catch (error) {
    const code = errorCode(error);
    if (code === null) throw error;
    const why = errorMessage(error);
    if (code === "unavailable") {
      if (isRefusal(error, "unfinished-restore"))
        throw new CommandFailure(forSameCluster(why, options), 3);
      const way = forSameCluster("check the stores with `sampan kv cluster status`", options);
      throw new CommandFailure(`${why}; ${way}, and ${afterLoss}`, 3);
    }
    if (isRefusal(error, "needs-api-v1")) {
      throw new CommandFailure(
        "cannot use --keyspace: the cluster was not started with --api-version v2",
      );
    }
    if (isRefusal(error, "needs-api-v2")) {
      throw new CommandFailure(
        "this cluster runs API V2; select a keyspace, such as --keyspace DEFAULT",
      );
    }
    throw new CommandFailure(why);
  } finally {
    await client.close();
    env.flush();
  }
}

const afterLoss = "if nodes have lost their data, see `sampan kv recover --help`";
const retryTimeoutMs = 10_000;
/** A short timeout, so that an interactive user learns of a wrong address quickly. */
export const openMs = 2_000;

export type Tls = Readonly<Partial<Record<"ca" | "cert" | "key", Buffer>>>;

/** Reads the files of the TLS options. The result is empty if TLS is not used. */
export async function readTls(options: ClusterOptions): Promise<Tls> {
  const { caFile: ca, clientCertificate: cert, clientKey: key } = options;
  if ((cert === undefined) !== (key === undefined)) {
    throw new CommandFailure("--client-certificate and --client-key must be used together", 2);
  }
  const tls: Record<string, Buffer> = {};
  for (const [name, flag, path] of [
    ["ca", "--ca-file", ca],
    ["cert", "--client-certificate", cert],
    ["key", "--client-key", key],
  ] as const) {
    if (path !== undefined) tls[name] = Buffer.from(await readPem(flag, path));
  }
  return tls;
}

export async function transportOf(options: ClusterOptions) {
  const { createGrpcTransport } = await import("@sampan/kv/client");
  const tls = await identityOf(options);
  return createGrpcTransport(tls === null ? {} : { tls });
}

/** Returns null if TLS is not used. */
export async function identityOf(options: ClusterOptions): Promise<TlsIdentity | null> {
  const { ca, cert, key } = await readTls(options);
  if (ca === undefined && cert === undefined) return null;
  const own = cert === undefined || key === undefined ? {} : { own: { certificate: cert, key } };
  const authorities = ca === undefined ? {} : { authorities: ca };
  return { ...authorities, ...own };
}

/** Runs `body` with the raw API or in a transaction. */
export async function withKeys<Value>(
  client: KvClient,
  mode: KeyMode,
  body: (keys: Keys) => Promise<Value>,
): Promise<Value> {
  if (mode === "raw") return await body(client.raw);
  const transaction = await client.begin();
  try {
    const value = await body(transaction);
    await transaction.commit();
    return value;
  } catch (error) {
    await transaction.rollback().catch(() => undefined);
    throw error;
  }
}

/** Returns the requested mode, or else detects it. Asks for a flag if a TiKV's keys leave a doubt. */
export async function keyModeOf(client: KvClient, options: KeyOptions): Promise<KeyMode> {
  const given = flaggedMode(options);
  if (given !== null) return given;
  const found = await client.searchKeyKinds();
  return found === null ? await sampanKeyMode(client) : tikvKeyMode(found, null);
}

/** With API V1, TiKV accepts a write of the other kind of keys, which its clients then cannot read. */
export async function writeModeOf(client: KvClient, options: KeyOptions): Promise<KeyMode> {
  const given = flaggedMode(options);
  if (given === null || options.keyspace !== undefined) return await keyModeOf(client, options);
  const found = await client.searchKeyKinds();
  return found === null ? given : tikvKeyMode(found, given);
}

export function flaggedMode({ raw, txn }: KeyOptions): KeyMode | null {
  if (raw && txn) throw new CommandFailure("--raw and --txn cannot be used together", 2);
  if (txn) return "transactional";
  return raw ? "raw" : null;
}

/** Returns the given mode unless the keys that were found contradict it, or else their mode. */
export function tikvKeyMode(found: FoundKinds, given: KeyMode | null): KeyMode {
  const [mode, other] = found.modes;
  if (given !== null) {
    if (mode !== undefined && other === undefined && mode !== given) throw wrongKindFlag(mode);
    return given;
  }
  if (other !== undefined) throw needsKindFlag("this TiKV holds both");
  if (!found.isComplete) throw needsKindFlag("this TiKV is too large to search");
  if (mode === undefined) throw needsKindFlag("this TiKV has no keys that show it");
  return mode;
}

/** A Sampan store rejects a raw read if it holds transactional data, unless the cluster has both kinds. */
async function sampanKeyMode(client: KvClient): Promise<KeyMode> {
  const kinds = await client.keyKinds();
  if (kinds?.isMixed) return kinds.mode;
  try {
    await client.raw.get("?");
    return "raw";
  } catch (error) {
    const { isRefusal } = await import("@sampan/kv/client");
    if (isRefusal(error, "transactional-only")) return "transactional";
    throw error;
  }
}

export function needsKindFlag(cause: string): CommandFailure {
  return new CommandFailure(`pass --raw or --txn for the kind of keys, because ${cause}`, 2);
}

export function wrongKindFlag(stored: KeyMode): CommandFailure {
  const flag = stored === "raw" ? "--txn" : "--raw";
  return new CommandFailure(`${flag} does not match the cluster, which holds ${stored} keys`, 2);
}
