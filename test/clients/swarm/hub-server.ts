// A stand-in for the Hugging Face Hub and its CDN, with the routes that huggingface_hub calls.

import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type RequestListener, type Server, type ServerResponse } from "node:http";
import { createServer as createTlsServer, type ServerOptions } from "node:https";
import type { AddressInfo } from "node:net";
import { posix } from "node:path";
import { formatContentRange, parseRange } from "@sampan/oci/model";

export type HubFiles = Readonly<Record<string, Buffer>>;

const pageEntries = 2;
const route =
  /^\/(?:api\/models\/|api\/)?((?:datasets\/)?[^/]+\/[^/]+)(?:\/(\w+)\/([^/]+)(?:\/(.+))?)?$/;

/** Files named `*.safetensors` are in Xet storage, whose own protocol is not served. */
export class Hub {
  url = "";
  /** If there are any, every request to the Hub needs one. */
  tokens: readonly string[] = [];
  /** Anyone may list the files, but only `tokens` may read them. */
  isGated = false;
  /** Is called with the path of each request to the Hub. */
  onRequest = (_path: string): void => {};
  /** Sends zeros instead of each file. */
  corrupts = false;
  cdnBytes = 0;
  #cdn = "";
  readonly #servers: Server[] = [];
  readonly #revisions = new Map<string, { readonly sha: string; readonly files: HubFiles }>();
  readonly #signed = new Map<string, Buffer>();

  async start(tls?: ServerOptions): Promise<this> {
    this.url = await this.#listen(tls, (_, response) => this.#answer(response));
    this.#cdn = await this.#listen(tls, ({ url, headers }, response) => {
      const content = this.#signed.get(url ?? "");
      if (content === undefined || "authorization" in headers) response.writeHead(403).end();
      else this.cdnBytes += this.#send(response, content);
    });
    return this;
  }

  stop(): void {
    for (const server of this.#servers) server.close().closeAllConnections();
  }

  commit(repository: string, branch: string, files: HubFiles): string {
    const sha = hash("sha1", randomUUID());
    for (const name of [branch, sha]) this.#revisions.set(`${repository}@${name}`, { sha, files });
    return sha;
  }

  async #listen(tls: ServerOptions | undefined, handle: RequestListener): Promise<string> {
    const server = tls ? createTlsServer(tls, handle) : createServer(handle);
    this.#servers.push(server);
    await once(server.listen(0, "127.0.0.1"), "listening");
    return `http${tls ? "s" : ""}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  #answer(response: ServerResponse): unknown {
    const url = new URL(response.req.url ?? "", this.url);
    this.onRequest(url.pathname);
    const token = response.req.headers.authorization?.replace("Bearer ", "") ?? "public";
    const fail = (status: number, code: string) =>
      response.writeHead(status, { "x-error-code": code }).end();
    const isAllowed = this.tokens.length === 0 || this.tokens.includes(token);
    if (!isAllowed && !this.isGated) return fail(401, "RepoNotFound");
    const [, id, action, revision = "main", encoded = ""] = route.exec(url.pathname) ?? [];
    const found = this.#revisions.get(`${id}@${decodeURIComponent(revision)}`);
    if (found === undefined) return fail(404, "RevisionNotFound");
    const { files, sha } = found;
    const path = decodeURIComponent(encoded);
    if (action === "tree") return sendTree(response, url, files, path);
    if (action !== "resolve") {
      const siblings = Object.keys(files).map((rfilename) => ({ rfilename }));
      return response.end(JSON.stringify({ id, sha, siblings }));
    }
    if (!isAllowed) return fail(token === "public" ? 401 : 403, "GatedRepo");
    response.setHeader("x-repo-commit", sha);
    const content = files[path];
    if (content === undefined) return fail(404, "EntryNotFound");
    if (!isLarge(path)) return this.#send(response, content);
    const oid = hash("sha256", content);
    const user = hash("md5", token);
    const signature = `Expires=${Date.now()}&Policy=${randomUUID()}&Signature=${randomUUID()}`;
    const signed = `/xet-bridge/${oid}?user_id=${user}&X-Xet-Cas-Uid=${user}&${signature}&Key-Pair-Id=K`;
    this.#signed.set(signed, content);
    response.writeHead(302, {
      location: `${this.#cdn}${signed}`,
      "x-linked-etag": `"${oid}"`,
      "x-linked-size": content.length,
      "x-xet-hash": oid,
      link: `<${this.url}/api/models/${id}/xet-read-token/${sha}>; rel="xet-auth"`,
    });
    return response.end();
  }

  /** Returns the size of the body. */
  #send(response: ServerResponse, content: Buffer): number {
    const asked = parseRange(response.req.headers.range, content.length);
    let body = this.corrupts ? Buffer.alloc(content.length) : content;
    if (asked.type === "partial") {
      body = body.subarray(asked.range.start, asked.range.end);
      response.setHeader("content-range", formatContentRange(asked.range, content.length));
    }
    const headers = { etag: `"${gitId(content)}"`, "content-length": body.length };
    response.writeHead(asked.type === "partial" ? 206 : 200, headers).end(body);
    return body.length;
  }
}

function sendTree(response: ServerResponse, url: URL, files: HubFiles, root: string): void {
  const isRecursive = url.searchParams.get("recursive")?.toLowerCase() === "true";
  const folders = new Set(Object.keys(files).map((path) => posix.dirname(path)));
  folders.delete(".");
  const entries = [
    ...[...folders].map((path) => ({ type: "directory", path, oid: hash("sha1", path) })),
    ...Object.entries(files).map(([path, content]) => {
      const file = { type: "file", path, size: content.length, oid: gitId(content) };
      const lfs = { oid: hash("sha256", content), size: content.length, pointerSize: 134 };
      return isLarge(path) ? { ...file, oid: hash("sha1", path), lfs, xetHash: lfs.oid } : file;
    }),
  ].filter(({ path }) =>
    isRecursive ? root === "" || path.startsWith(`${root}/`) : posix.parse(path).dir === root,
  );
  const end = Number(url.searchParams.get("cursor")) + pageEntries;
  url.searchParams.set("cursor", `${end}`);
  if (end < entries.length) response.setHeader("link", `<${url}>; rel="next"`);
  response.end(JSON.stringify(entries.slice(end - pageEntries, end)));
}

function isLarge(path: string): boolean {
  return path.endsWith(".safetensors");
}

function gitId(content: Buffer): string {
  return hash("sha1", Buffer.concat([Buffer.from(`blob ${content.length}\0`), content]));
}

function hash(algorithm: string, content: Buffer | string): string {
  return createHash(algorithm).update(content).digest("hex");
}
