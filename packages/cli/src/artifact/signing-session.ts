// What `artifact sign` and `artifact verify` share: reading the key, connecting to the registry,
// fetching the image's manifest and reporting errors.

import type { Result } from "@sampan/env";
import type { Tag } from "@sampan/oci/model";
import type { RemoteFailure, RemoteManifest, RemoteRepository } from "@sampan/oci/remote";
import { TrustError } from "@sampan/trust/model";
import { CommandFailure } from "../failure.ts";
import { readPem, readSecretLine, rejectUnused } from "../input.ts";
import { printable } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import {
  checkCertDir,
  connect,
  credentialsFor,
  explained,
  needsOtherLogin,
  readCa,
  readPair,
} from "./connection.ts";
import { type Location, parseLocation } from "./location.ts";

export interface SigningOptions {
  readonly key: string;
  readonly credsStdin?: boolean;
  readonly caFile?: string;
  readonly certDir?: string;
  readonly insecure?: boolean;
  readonly plainHttp?: boolean;
  readonly json?: boolean;
}

export interface SigningSession {
  readonly repository: RemoteRepository;
  readonly image: RemoteManifest;
  /** `HOST/REPOSITORY@DIGEST`. */
  readonly name: string;
  readonly nowMs: number;
  readonly signal: AbortSignal;
  /** Returns the value, or throws the registry's error as a CommandFailure. */
  expect<Value>(result: Result<Value, RemoteFailure>): Value;
}

/**
 * Sampan and Harbor serve an unsigned manifest from a project that requires signatures only if the
 * account may push and the User-Agent contains `cosign`.
 */
const userAgentComment = "cosign-compatible";
const latest = { type: "tag", tag: "latest" as Tag } as const;

export function parseImage(text: string, options: SigningOptions): Location {
  const { plainHttp = false, insecure, caFile, certDir } = options;
  if (plainHttp)
    rejectUnused(
      { "--insecure": insecure, "--ca-file": caFile, "--cert-dir": certDir },
      "with --plain-http",
    );
  if (insecure) rejectUnused({ "--ca-file": caFile }, "with --insecure");
  return parseLocation(text, "REF", {
    plainHttp,
    tls: (caFile ?? certDir) !== undefined || insecure === true,
  });
}

/** Reads and parses the file of --key. */
export async function readKey<Key>(
  path: string,
  parse: (text: string) => Key | Promise<Key>,
): Promise<Key> {
  try {
    return await parse(await readPem("--key", path));
  } catch (error) {
    if (!(error instanceof TrustError)) throw error;
    throw new CommandFailure(`--key ${path}: ${error.message}`, 2);
  }
}

export async function withImage(
  terminal: Terminal,
  location: Location,
  options: SigningOptions,
  work: (session: SigningSession) => Promise<void>,
): Promise<void> {
  const ca = options.caFile === undefined ? null : await readCa(options.caFile);
  const certDir = await checkCertDir("--cert-dir", options.certDir);
  const credentials =
    options.credsStdin === true
      ? readPair(await readSecretLine(terminal, 0))
      : await credentialsFor(terminal, location);
  const { createNodeEnv } = await import("@sampan/env/node");
  const env = createNodeEnv({ service: "cli", log: { level: "error", format: "pretty" } });
  const signal = terminal.stopSignal(null);
  const { insecure } = options;
  const connection = {
    location,
    credentials,
    connections: 2,
    ca,
    certDir,
    insecure,
    userAgentComment,
  };
  const remote = await connect(env, connection);

  function expect<Value>(result: Result<Value, RemoteFailure>): Value {
    if (result.ok) return result.value;
    const message = printable(result.error.message);
    if (!needsOtherLogin(result.error)) throw new CommandFailure(message);
    const who = credentials === null ? "not logged in" : `logged in as ${credentials.username}`;
    throw new CommandFailure(
      `${message}; ${who} at ${location.host}: log in with docker login, or use --creds-stdin`,
    );
  }

  try {
    const repository = remote.repository(location.repository);
    const image = expect(await repository.getManifest(location.reference ?? latest, signal));
    const name = `${location.host}/${location.repository}@${image.digest}`;
    await work({ repository, image, name, nowMs: env.clock.now(), signal, expect });
  } catch (error) {
    if (signal.aborted) throw new CommandFailure("interrupted", 130);
    throw explained(error, "--plain-http");
  } finally {
    remote.close();
  }
}
