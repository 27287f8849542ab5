// An HTTP registry for tests: serves the pull side of /v2/ from an in-memory source.

import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { formatContentRange, parseDigest, parseRange, pieceHashesHeader } from "@sampan/oci/model";
import type { Caller, Refusal, Source } from "../source.ts";

export interface ServedSource {
  /** `127.0.0.1:PORT`, as in an image reference. */
  readonly registry: string;
  readonly url: URL;
  close(): Promise<void>;
}

export interface ServedSourceOptions {
  /** If false, Range headers are ignored. */
  readonly ranges?: boolean;
  /** Redirects blob requests to the same path on this URL. */
  readonly storage?: URL;
}

export async function serveSource(
  source: Source,
  options: ServedSourceOptions = {},
): Promise<ServedSource> {
  const server = createServer((request, response) => {
    answer(source, options, { request, response }).catch(() => response.destroy());
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const registry = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    registry,
    url: new URL(`http://${registry}`),
    close: async () => {
      server.close();
      server.closeAllConnections();
      await once(server, "close");
    },
  };
}

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

async function answer(
  source: Source,
  options: ServedSourceOptions,
  exchange: Exchange,
): Promise<void> {
  const { request, response } = exchange;
  const [, repository = "", kind, reference = ""] =
    /^\/v2\/(.+)\/(blobs|manifests|_sampan\/pieces)\/([^/]+)$/.exec(request.url ?? "") ?? [];
  const credential = request.headers.authorization ?? "";
  const of = { registry: request.headers.host ?? "", repository, credential };
  if (kind === "_sampan/pieces") return await answerHashes(source, { ...of, reference }, response);
  if (kind === "blobs") {
    if (options.storage !== undefined) {
      response.writeHead(307, { location: new URL(request.url ?? "", options.storage).href }).end();
    } else await answerBlob(source, { ...of, reference, ranges: options.ranges ?? true }, exchange);
    return;
  }
  const head = request.method === "HEAD";
  const wanted = { ...of, reference, head, accept: request.headers.accept ?? "" };
  const found = await source.manifest(wanted, AbortSignal.any([]));
  if (!found.ok) return refuse(response, found.error);
  const { mediaType, digest, bytes, content } = found.value;
  const headers = { "content-type": mediaType, "docker-content-digest": digest };
  response.writeHead(200, { ...headers, "content-length": bytes }).end(content ?? undefined);
}

async function answerHashes(
  source: Source,
  of: Caller & { readonly reference: string },
  response: ServerResponse,
): Promise<void> {
  const digest = parseDigest(of.reference);
  if (!digest.ok) return void response.writeHead(400).end();
  const wanted = { ...of, digest: digest.value };
  const found = await source.find(wanted, AbortSignal.any([]));
  if (!found.ok) return refuse(response, found.error);
  const hashes = await source.pieceHashes?.(wanted, found.value, AbortSignal.any([]));
  if (!(hashes instanceof Uint8Array)) return void response.writeHead(hashes ? 202 : 404).end();
  response.writeHead(200, { "content-length": hashes.length }).end(hashes);
}

async function answerBlob(
  source: Source,
  of: {
    readonly registry: string;
    readonly repository: string;
    readonly credential: string;
    readonly reference: string;
    readonly ranges: boolean;
  },
  { request, response }: Exchange,
): Promise<void> {
  const digest = parseDigest(of.reference);
  if (!digest.ok) return void response.writeHead(400).end();
  const wanted = { ...of, digest: digest.value };
  const found = await source.find(wanted, AbortSignal.any([]));
  if (!found.ok) return refuse(response, found.error);
  const { bytes } = found.value;
  const asked = parseRange(of.ranges ? request.headers.range : undefined, bytes);
  if (asked.type === "unsatisfiable") {
    return void response.writeHead(416, { "content-range": `bytes */${bytes}` }).end();
  }
  const range = asked.type === "partial" ? asked.range : { start: 0, end: bytes };
  const partial = { "content-range": formatContentRange(range, bytes) };
  response.writeHead(asked.type === "partial" ? 206 : 200, {
    "content-length": range.end - range.start,
    ...(found.value.hasPieceHashes ? { [pieceHashesHeader]: "sha256" } : {}),
    ...(asked.type === "partial" ? partial : {}),
  });
  const read = await source.read(wanted, range, AbortSignal.any([]));
  if (!read.ok) return void response.destroy();
  for await (const chunk of read.value) {
    if (!response.write(chunk)) await once(response, "drain");
  }
  response.end();
}

function refuse(response: ServerResponse, { status, challenge, message }: Refusal): void {
  const [code = "", text = ""] = message.split(": ");
  const headers = challenge === null ? {} : { "www-authenticate": challenge };
  response.writeHead(status, headers);
  response.end(JSON.stringify({ errors: [{ code, message: text }] }));
}
