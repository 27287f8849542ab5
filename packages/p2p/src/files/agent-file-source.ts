// Reads files through the agent on this machine.

import { type Env, err, errorCode, IoError, ok, type Result } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import { manifestBytesMax } from "@sampan/oci/model";
import { createHttpClient, type HttpResponse } from "@sampan/oci/remote/http";
import type { Refusal } from "../source/source.ts";
import { type AgentEvent, type ByteCounts, eventsType, readEvents } from "./agent-events.ts";
import {
  type AgentFileFailure,
  type AgentFileQuery,
  errorFrom,
  failureStatus,
  type HandOverRequest,
  handOverPath,
  isFileInfo,
  jsonBytesMax,
  readPath,
  statPath,
} from "./agent-protocol.ts";
import { isArtifactUrl } from "./artifact-url.ts";
import { parseFileRequest, refusal } from "./file-request.ts";
import type {
  DescribedFile,
  DescribingSource,
  FileInfo,
  FileRequest,
  FileSource,
} from "./file-source.ts";

export interface AgentFileSourceOptions {
  /** The agent's mirror port, as `host:port` or as an http URL. */
  readonly address: string;
  /** Makes the agent fail instead of reading from the origin itself. */
  readonly disableBackToSource: boolean;
  /** Returns the reason not to use a new connection, or null. */
  readonly checkConnection?: (() => string | null) | undefined;
}

export interface AgentFileSource extends DescribingSource {
  /** Returns a source whose reads add to `counts` when they end, if the agent reports any. */
  counting(counts: ByteCounts): FileSource;
  /** Makes the agent cache the file. Throws IoError `uncached` if it can only stream it. */
  handOver(
    file: FileRequest,
    info: FileInfo,
    request: HandOverRequest,
    signal: AbortSignal,
  ): Promise<Result<AsyncGenerator<AgentEvent>, Refusal>>;
  /** Closes idle connections. */
  close(): void;
}

/**
 * The kernel reports a dead agent at once, and the watchdog kills one that hangs. A silent agent is
 * therefore only busy, and all its clients going to the source would make that worse.
 */
const stallMs = 300_000;
const probesMax = 4;
const probePauseMs = 250;
/** Each of dfget's 64 files can have a hand-over and a read. */
const connectionsMax = 128;

/** Its methods throw IoError `unreachable` if no agent listens at the address. */
export function createAgentFileSource(env: Env, options: AgentFileSourceOptions): AgentFileSource {
  const { address, checkConnection, disableBackToSource } = options;
  const base = baseOf(address);
  const http = createHttpClient(env, { stallMs, connectionsMax, checkConnection });

  const post = async (
    path: string,
    query: Omit<AgentFileQuery, "disableBackToSource">,
    signal: AbortSignal,
  ): Promise<Result<HttpResponse, Refusal>> => {
    if (!URL.canParse(base)) {
      throw new IoError("unreachable", `invalid agent address ${address}: expected HOST:PORT`);
    }
    const isArtifact = isArtifactUrl(query.file);
    const url = isArtifact ? null : parseFileRequest(query.file);
    if (url?.ok === false) return url;
    const json = Buffer.from(JSON.stringify({ ...query, disableBackToSource }));
    const response = await http.send({
      method: "POST",
      url: new URL(path, base),
      headers: { "content-type": "application/json", accept: eventsType },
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
    if (response.status === 408) throw new IoError("stalled", "the agent is busy");
    if (response.status !== failureStatus || body === null) return err(unsupported(response));
    const failure = body as AgentFileFailure;
    if (!("refusal" in failure)) throw errorFrom(failure);
    if (!isArtifact || !failure.refusal.message.startsWith("invalid URL: expected http")) {
      return err(failure.refusal);
    }
    return err(
      refusal(501, "the agent is too old for oci:// URLs; upgrade it, or pass --agent off"),
    );
  };

  const unsupported = ({ status }: HttpResponse): Refusal => {
    const what = `${address} does not serve files (HTTP ${status})`;
    return refusal(501, `${what}; check that it is the mirror port of an up-to-date agent`);
  };

  const infoOf = async (response: HttpResponse): Promise<Result<FileInfo, Refusal>> => {
    const info = await jsonOf(response);
    return isFileInfo(info) ? ok(info) : err(unsupported(response));
  };

  const stat: FileSource["stat"] = async (file, signal) => {
    const response = await post(statPath, { file }, signal);
    return response.ok ? await infoOf(response.value) : response;
  };

  const counting = (counts?: ByteCounts): FileSource => ({
    stat,
    async read(file, info, range, signal) {
      const response = await post(readPath, { file, info, range }, signal);
      return response.ok ? ok(dataOf(response.value, counts)) : response;
    },
  });

  return {
    ...counting(),
    counting,
    async describe(file, signal) {
      const response = await post(statPath, { file, wantsContent: true }, signal);
      if (!response.ok) return response;
      const { value } = response;
      if (value.header("content-type") === eventsType) return ok(await smallFileOf(value));
      const info = await infoOf(value);
      return info.ok ? ok({ info: info.value }) : info;
    },
    async handOver(file, info, handOver, signal) {
      const response = await post(handOverPath, { file, info, handOver }, signal);
      return response.ok ? ok(eventsOf(response.value)) : response;
    },
    close: () => http.close(),
  };
}

/** No content that comes with its description is larger than a manifest. */
async function smallFileOf(response: HttpResponse): Promise<DescribedFile> {
  const parts: Uint8Array[] = [];
  let first: AgentEvent | undefined;
  for await (const item of readEvents([await response.bytes(manifestBytesMax + jsonBytesMax)])) {
    if (item instanceof Uint8Array) parts.push(item);
    else first ??= item;
  }
  const bytes = Buffer.concat(parts);
  if (!isFileInfo(first?.info) || first.info.bytes !== bytes.length) {
    throw new IoError("protocol", "the agent sent an invalid response");
  }
  return { info: first.info, content: { bytes, from: "supernode" } };
}

async function* dataOf(response: HttpResponse, counts?: ByteCounts): AsyncGenerator<Uint8Array> {
  for await (const item of readEvents(response.stream())) {
    if (item instanceof Uint8Array) yield item;
    else if (counts !== undefined && item.counts !== undefined) {
      for (const name of ["cache", "peer", "supernode", "source"] as const)
        counts[name] += item.counts[name];
    }
  }
}

async function* eventsOf(response: HttpResponse): AsyncGenerator<AgentEvent> {
  for await (const item of readEvents(response.stream())) {
    if (!(item instanceof Uint8Array)) yield item;
  }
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
  const http = createHttpClient(env, { stallMs, connectionsMax: 1 });
  try {
    const url = new URL(statPath, baseOf(address));
    const headers = { "content-type": "application/json" };
    for (let probes = 1; probes <= probesMax; probes++) {
      // A busy agent resets a connection over its limit, and times out one that it reads too late.
      const response = await http
        .send({ method: "POST", url, headers, repeatable: true, signal })
        .catch((error: Error) => {
          if (errorCode(error.cause) !== "ECONNRESET") throw error;
        });
      if (response !== undefined && response.status !== 408) {
        // An agent rejects the empty query as invalid.
        const failure = (await jsonOf(response)) as { refusal?: Refusal } | null;
        return response.status === failureStatus && failure?.refusal?.status === 400;
      }
      response?.discard();
      await env.clock.sleep(probes * probePauseMs, signal);
    }
    return false;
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
  return tryParseJsonObject(Buffer.from(await response.bytes(jsonBytesMax)).toString());
}
