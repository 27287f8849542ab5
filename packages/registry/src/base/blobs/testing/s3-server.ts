// An in-memory S3 server for tests, with fault injection. It implements the operations that the
// blob store uses and enforces S3's rules for parts, ETags, checksums, lengths and access keys. Of
// a signature it checks only the access key id.

import { hash } from "node:crypto";
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type ServerResponse,
} from "node:http";
import type { AddressInfo } from "node:net";
import type { Clock } from "@sampan/env";
import { Bucket, crc32Of, type Refusal } from "./s3-objects.ts";

/** S3's names of the requests. */
export type S3Operation =
  | "PutObject"
  | "GetObject"
  | "HeadObject"
  | "DeleteObject"
  | "DeleteObjects"
  | "ListObjectsV2"
  | "CreateMultipartUpload"
  | "UploadPart"
  | "CompleteMultipartUpload"
  | "AbortMultipartUpload"
  | "ListMultipartUploads";

export type S3Fault =
  /** Rejects the request without executing it. */
  | { readonly type: "refuse"; readonly status: number; readonly code: string }
  /** Executes the request, then responds with 500. */
  | { readonly type: "done-but-500" }
  /** Executes the request, then closes the connection without a response. */
  | { readonly type: "done-but-cut" }
  /** CompleteMultipartUpload only: responds 200 with an error body, without executing it. */
  | { readonly type: "200-with-error" }
  /** Closes the connection while the request body arrives. */
  | { readonly type: "cut" }
  /** GetObject only: closes the connection after this many bytes of the body. */
  | { readonly type: "cut-body"; readonly bytes: number }
  /** GetObject only: announces and sends only this many bytes. */
  | { readonly type: "short-body"; readonly bytes: number }
  /** GetObject only: ignores the range. */
  | { readonly type: "whole-body" }
  /** DeleteObjects only: keeps this key, and reports an error for it. */
  | { readonly type: "keep-key"; readonly key: string }
  /** Listings only: an empty page comes before each page, which has at most one entry. */
  | { readonly type: "sparse-pages" }
  /** Responds 200 with this text, without executing the request. */
  | { readonly type: "other-body"; readonly text: string }
  | { readonly type: "slow"; readonly ms: number }
  /** The request is executed only once the promise resolves. */
  | { readonly type: "hold"; readonly until: Promise<unknown> };

export interface S3Request {
  readonly operation: S3Operation;
  readonly key: string;
  /** The request's position among those of its operation, from 1. */
  readonly count: number;
  readonly headers: IncomingHttpHeaders;
}

export interface TestS3Server {
  /** `http://127.0.0.1:PORT` */
  readonly endpoint: string;
  readonly bucket: Bucket;
  /** The number of requests for each operation. */
  readonly counts: ReadonlyMap<S3Operation, number>;
  /** Called before each request. Returns the fault to inject, or null to serve it normally. */
  fault: (request: S3Request) => S3Fault | null;
  close(): Promise<void>;
}

export interface TestS3Options {
  readonly bucket: string;
  readonly accessKeyId: string;
  /** Accepts `If-None-Match` but overwrites the object anyway. */
  readonly ignoresConditions?: boolean;
}

export async function startTestS3(clock: Clock, options: TestS3Options): Promise<TestS3Server> {
  const bucket = new Bucket(clock);
  const counts = new Map<S3Operation, number>();
  const server = createServer((request, response) => {
    void serve(request, response).catch(() => response.destroy());
  });

  async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(request.url ?? "/", "http://s3");
    const [, name = "", ...rest] = url.pathname.split("/");
    const key = decodeURIComponent(rest.join("/"));
    const operation = operationOf(request.method ?? "GET", key, url.searchParams);
    const count = (counts.get(operation) ?? 0) + 1;
    counts.set(operation, count);
    const fault = started.fault({ operation, key, count, headers: { ...request.headers } });
    if (fault?.type === "cut") {
      const cut = () => request.socket.destroy();
      request.once("data", cut).once("end", cut);
      return;
    }
    const body = await readBody(request);
    if (fault?.type === "slow") await clock.sleep(fault.ms);
    if (fault?.type === "hold") await fault.until;
    if (options.ignoresConditions === true) {
      delete request.headers["if-none-match"];
    }
    const refusal = refuse(request, { url, name, body, fault }, options);
    if (refusal !== null) return sendError(response, refusal);
    if (fault?.type === "other-body") return send(response, xml(fault.text), null);
    const call = { request, url, key, body, fault };
    const answer = answers[operation](bucket, call);
    if (fault?.type === "done-but-cut") return void response.destroy();
    const failed = { status: 500, code: "InternalError" };
    send(response, fault?.type === "done-but-500" ? failed : answer, fault);
  }

  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  const started: TestS3Server = {
    endpoint: `http://127.0.0.1:${port}`,
    bucket,
    counts,
    fault: () => null,
    async close(): Promise<void> {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
  return started;
}

interface Call {
  readonly request: IncomingMessage;
  readonly url: URL;
  readonly key: string;
  readonly body: Buffer;
  readonly fault: S3Fault | null;
}

interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

function operationOf(method: string, key: string, query: URLSearchParams): S3Operation {
  if (query.has("delete")) return "DeleteObjects";
  if (key === "") return query.has("uploads") ? "ListMultipartUploads" : "ListObjectsV2";
  if (method === "POST") {
    return query.has("uploads") ? "CreateMultipartUpload" : "CompleteMultipartUpload";
  }
  if (method === "PUT") return query.has("partNumber") ? "UploadPart" : "PutObject";
  if (method === "DELETE") return query.has("uploadId") ? "AbortMultipartUpload" : "DeleteObject";
  return method === "HEAD" ? "HeadObject" : "GetObject";
}

async function readBody(request: IncomingMessage): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync(request));
}

function refuse(
  request: IncomingMessage,
  asked: {
    readonly url: URL;
    readonly name: string;
    readonly body: Buffer;
    readonly fault: S3Fault | null;
  },
  options: TestS3Options,
): Refusal | null {
  const { url, name, body, fault } = asked;
  if (fault?.type === "refuse") return fault;
  const credential =
    /Credential=([^/]+)\//.exec(request.headers.authorization ?? "")?.[1] ??
    url.searchParams.get("X-Amz-Credential")?.split("/")[0];
  if (credential === undefined) return { status: 403, code: "AccessDenied" };
  if (credential !== options.accessKeyId) return { status: 403, code: "InvalidAccessKeyId" };
  if (name !== options.bucket) return { status: 404, code: "NoSuchBucket" };
  const md5 = request.headers["content-md5"];
  if (md5 !== undefined && md5 !== hash("md5", body, "base64")) {
    return { status: 400, code: "BadDigest" };
  }
  const sum = request.headers["x-amz-checksum-crc32"];
  return sum === undefined || sum === crc32Of(body) ? null : { status: 400, code: "BadDigest" };
}

const answers: Record<S3Operation, (bucket: Bucket, call: Call) => Answer | Refusal> = {
  PutObject(bucket, { request, key, body }) {
    if (request.headers["if-none-match"] === "*" && bucket.objects.has(key)) {
      return { status: 412, code: "PreconditionFailed" };
    }
    return empty(200, { etag: bucket.put(key, body, metadataOf(request)).etag });
  },
  GetObject(bucket, { request, key, fault }) {
    const object = bucket.objects.get(key);
    if (object === undefined) return { status: 404, code: "NoSuchKey" };
    const size = object.bytes.byteLength;
    const range = /^bytes=(\d+)-(\d+)$/.exec(request.headers.range ?? "");
    if (range === null || fault?.type === "whole-body") {
      return { ...empty(200, { etag: object.etag }), body: object.bytes };
    }
    const start = Number(range[1]);
    const last = Math.min(Number(range[2]), size - 1);
    if (start >= size) return { status: 416, code: "InvalidRange" };
    const headers = { etag: object.etag, "content-range": `bytes ${start}-${last}/${size}` };
    return { ...empty(206, headers), body: object.bytes.subarray(start, last + 1) };
  },
  HeadObject(bucket, { key }) {
    const object = bucket.objects.get(key);
    if (object === undefined) return empty(404, {});
    const metadata = Object.entries(object.metadata).map(([name, value]) => [
      `x-amz-meta-${name}`,
      value,
    ]);
    return empty(200, {
      etag: object.etag,
      "content-length": String(object.bytes.byteLength),
      "last-modified": new Date(object.modifiedMs).toUTCString(),
      ...Object.fromEntries(metadata),
    });
  },
  DeleteObject(bucket, { key }) {
    bucket.objects.delete(key);
    return empty(204, {});
  },
  DeleteObjects(bucket, { request, body, fault }) {
    if (request.headers["content-md5"] === undefined)
      return { status: 400, code: "InvalidRequest" };
    const keys = [...body.toString().matchAll(/<Key>(.*?)<\/Key>/gs)].map(([, key = ""]) => key);
    if (keys.length === 0 || keys.length > 1000) return { status: 400, code: "MalformedXML" };
    const kept = keys.filter((key) => fault?.type === "keep-key" && key === fault.key);
    for (const key of keys) if (!kept.includes(key)) bucket.objects.delete(unescapeXml(key));
    const errors = kept.map((key) => `<Error><Key>${key}</Key><Code>InternalError</Code></Error>`);
    return xml(`<DeleteResult>${errors.join("")}</DeleteResult>`);
  },
  ListObjectsV2(bucket, { url, fault }) {
    const query = url.searchParams;
    const limit = Math.min(Number(query.get("max-keys") ?? 1000), 1000);
    const prefix = query.get("prefix") ?? "";
    const token = query.get("continuation-token");
    const after = query.get("start-after") ?? "";
    const { names, next } = pageOf(bucket.keys(prefix), { token, after, limit }, fault);
    const contents = names.map((key) => `<Contents><Key>${escapeXml(key)}</Key></Contents>`);
    if (next !== null) contents.push(`<NextContinuationToken>${next}</NextContinuationToken>`);
    const text = `<IsTruncated>${next !== null}</IsTruncated>${contents.join("")}`;
    return xml(`<ListBucketResult>${text}</ListBucketResult>`);
  },
  CreateMultipartUpload(bucket, { key }) {
    const name = "InitiateMultipartUploadResult";
    return xml(`<${name}><UploadId>${bucket.start(key)}</UploadId></${name}>`);
  },
  UploadPart(bucket, { url, body }) {
    const query = url.searchParams;
    const number = Number(query.get("partNumber"));
    const etag = bucket.putPart(query.get("uploadId") ?? "", number, body);
    return typeof etag === "string" ? empty(200, { etag }) : etag;
  },
  CompleteMultipartUpload(bucket, { request, url, key, body, fault }) {
    if (request.headers["if-none-match"] === "*" && bucket.objects.has(key)) {
      return { status: 412, code: "PreconditionFailed" };
    }
    if (fault?.type === "200-with-error") return xml(errorXml("InternalError"));
    const named = [...body.toString().matchAll(/<Part>(.*?)<\/Part>/gs)].map(([, part = ""]) => ({
      number: Number(/<PartNumber>(\d+)</.exec(part)?.[1]),
      etag: (/<ETag>(.*?)</.exec(part)?.[1] ?? "").replaceAll("&quot;", '"'),
    }));
    const etag = bucket.complete(url.searchParams.get("uploadId") ?? "", named);
    if (typeof etag !== "string") return etag;
    const name = "CompleteMultipartUploadResult";
    return xml(`<${name}><ETag>${escapeXml(etag)}</ETag></${name}>`);
  },
  AbortMultipartUpload(bucket, { url }) {
    return bucket.abort(url.searchParams.get("uploadId") ?? "") ?? empty(204, {});
  },
  ListMultipartUploads(bucket, { url, fault }) {
    const prefix = url.searchParams.get("prefix") ?? "";
    const keyOf = (id: string) => bucket.multiparts.get(id)?.key ?? "";
    const ids = [...bucket.multiparts.keys()].filter((id) => keyOf(id).startsWith(prefix)).sort();
    // S3 ignores the upload ID marker unless there is a key marker.
    const token = url.searchParams.has("key-marker")
      ? url.searchParams.get("upload-id-marker")
      : null;
    const { names, next } = pageOf(ids, { token, after: "", limit: 1000 }, fault);
    const fields = names.map(
      (id) => `<Upload><Key>${escapeXml(keyOf(id))}</Key><UploadId>${id}</UploadId></Upload>`,
    );
    if (next !== null) {
      fields.push(`<NextKeyMarker>${escapeXml(prefix)}!</NextKeyMarker>`);
      fields.push(`<NextUploadIdMarker>${next}</NextUploadIdMarker>`);
    }
    const name = "ListMultipartUploadsResult";
    return xml(`<${name}><IsTruncated>${next !== null}</IsTruncated>${fields.join("")}</${name}>`);
  },
};

/** A token is the kind of its page, a colon, and the last name so far in hex. */
function pageOf(
  sorted: readonly string[],
  request: { readonly token: string | null; readonly after: string; readonly limit: number },
  fault: S3Fault | null,
): { names: string[]; next: string | null } {
  const hex = (name = "") => Buffer.from(name).toString("hex");
  const [previous, last = hex(request.after)] = request.token?.split(":") ?? [];
  const isSparse = fault?.type === "sparse-pages";
  if (isSparse && previous !== "empty") return { names: [], next: `empty:${last}` };
  const after = Buffer.from(last, "hex").toString();
  const rest = sorted.filter((name) => name > after);
  const names = rest.slice(0, isSparse ? 1 : request.limit);
  return { names, next: rest.length > names.length ? `filled:${hex(names.at(-1))}` : null };
}

function metadataOf(request: IncomingMessage): Record<string, string> {
  const prefix = "x-amz-meta-";
  const given = Object.entries(request.headers).filter(([name]) => name.startsWith(prefix));
  return Object.fromEntries(given.map(([name, value]) => [name.slice(prefix.length), `${value}`]));
}

function empty(status: number, headers: Readonly<Record<string, string>>): Answer {
  return { status, headers, body: Buffer.alloc(0) };
}

function xml(text: string): Answer {
  return { status: 200, headers: { "content-type": "application/xml" }, body: Buffer.from(text) };
}

function errorXml(code: string): string {
  return `<?xml version="1.0"?><Error><Code>${code}</Code><Message>${code}</Message></Error>`;
}

function escapeXml(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll('"', "&quot;");
}

function unescapeXml(text: string): string {
  return text.replaceAll("&quot;", '"').replaceAll("&lt;", "<").replaceAll("&amp;", "&");
}

function sendError(response: ServerResponse, { status, code }: Refusal): void {
  response.writeHead(status, { "content-type": "application/xml" });
  response.end(response.req.method === "HEAD" ? undefined : errorXml(code));
}

function send(response: ServerResponse, answer: Answer | Refusal, fault: S3Fault | null): void {
  if ("code" in answer) sendError(response, answer);
  else sendAnswer(response, answer, fault);
}

function sendAnswer(response: ServerResponse, answer: Answer, fault: S3Fault | null): void {
  const { status, headers, body } = answer;
  const bytes = fault?.type === "short-body" ? body.subarray(0, fault.bytes) : body;
  const length = { "content-length": String(bytes.byteLength) };
  response.writeHead(status, status === 204 ? {} : { ...length, ...headers });
  if (fault?.type !== "cut-body") response.end(bytes);
  else response.write(bytes.subarray(0, fault.bytes), () => response.destroy());
}
