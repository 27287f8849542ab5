// Reads files through the agent on this machine.

import { type Env, err, errorCode, IoError, ok, type Result } from "@sampan/env";
import { createHttpClient, type HttpResponse } from "@sampan/oci/remote";
import type { Refusal } from "../source/source.ts";
import {
  type AgentFileFailure,
  type AgentFileQuery,
  failureStatus,
  isFileInfo,
  jsonBytesMax,
  parseJsonObject,
  readPath,
  statPath,
} from "./agent-protocol.ts";
import { changedError, parseFileRequest, refusal } from "./file-request.ts";
import type { FileInfo, FileRequest, FileSource } from "./file-source.ts";

export interface AgentFileSourceOptions {
  /** The agent's mirror port, as `host:port` or as an http URL. */
  readonly address: string;
  /** Makes the agent fail instead of reading from the origin itself. */
  readonly disableBackToSource: boolean;
}

export interface AgentFileSource extends FileSource {
  /** Closes idle connections. */
  close(): void;
}

/** Longer than the agent's timeouts. A piece can also take long on a slow link. */
const stallMs = 300_000;
const probeMs = 3_000;
const connectionsMax = 64;

/** Its methods throw IoError `unreachable` if no agent listens at the address. */
export function createAgentFileSource(env: Env, options: AgentFileSourceOptions): AgentFileSource {
  const { address, disableBackToSource } = options;
  const base = baseOf(address);
  const http = createHttpClient(env, { stallMs, connectionsMax });

  const post = async (
    path: string,
    query: Omit<AgentFileQuery, "disableBackToSource">,
    signal: AbortSignal,
  ): Promise<Result<HttpResponse, Refusal>> => {
    if (!URL.canParse(base)) {
      throw new IoError("unreachable", `invalid agent address ${address}: expected HOST:PORT`);
    }
    const url = parseFileRequest(query.file);
    if (!url.ok) return url;
    const json = Buffer.from(JSON.stringify({ ...query, disableBackToSource }));
    const response = await http.send({
      method: "POST",
      url: new URL(path, base),
      headers: { "content-type": "application/json" },
      body: {
        bytes: json.length,
        async *open() {
          yield json;
        },
      },
      repeatable: true,
      signal,
    });
    if (response.status === 200) return ok(response);
    const body = await jsonOf(response);
    if (response.status !== failureStatus || body === null) return err(unsupported(response));
    const failure = body as AgentFileFailure;
    if ("refusal" in failure) return err(failure.refusal);
    throw new IoError(failure.code, failure.message);
  };

  const unsupported = ({ status }: HttpResponse): Refusal => {
    const what = `${address} does not serve files (HTTP ${status})`;
    return refusal(501, `${what}; check that it is the mirror port of an up-to-date agent`);
  };

  const stat: FileSource["stat"] = async (file, signal) => {
    const response = await post(statPath, { file }, signal);
    if (!response.ok) return response;
    const info = await jsonOf(response.value);
    return isFileInfo(info) ? ok(info) : err(unsupported(response.value));
  };

  /** A closed connection gives no reason, so this asks whether the file has changed. */
  async function* explained(
    response: HttpResponse,
    { file, info }: { readonly file: FileRequest; readonly info: FileInfo },
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    try {
      yield* response.stream();
    } catch (error) {
      if (signal.aborted || errorCode(error) !== "interrupted") throw error;
      const now = await stat(file, signal).catch(() => null);
      throw now?.ok === true && now.value.version !== info.version ? changedError(file.url) : error;
    }
  }

  return {
    stat,
    async read(file, info, range, signal) {
      const response = await post(readPath, { file, info, range }, signal);
      return response.ok ? ok(explained(response.value, { file, info }, signal)) : response;
    },
    close: () => http.close(),
  };
}

/**
 * Returns true if an agent that serves files to this program listens at the address. It sends no
 * URL and no credentials, and never throws.
 */
export async function servesFiles(
  env: Env,
  address: string,
  signal: AbortSignal,
): Promise<boolean> {
  const http = createHttpClient(env, { stallMs: probeMs, connectionsMax: 1 });
  try {
    const url = new URL(statPath, baseOf(address));
    const headers = { "content-type": "application/json" };
    const response = await http.send({ method: "POST", url, headers, repeatable: true, signal });
    // An agent rejects the empty query as invalid.
    const failure = (await jsonOf(response)) as { refusal?: Refusal } | null;
    return response.status === failureStatus && failure?.refusal?.status === 400;
  } catch {
    return false;
  } finally {
    http.close();
  }
}

function baseOf(address: string): string {
  return address.includes("://") ? address : `http://${address}`;
}

async function jsonOf(response: HttpResponse): Promise<Record<string, unknown> | null> {
  return parseJsonObject(Buffer.from(await response.bytes(jsonBytesMax)).toString());
}
