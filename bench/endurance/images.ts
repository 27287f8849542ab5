// Pushes, pulls and deletes numbered images, and aborts transfers.

import assert from "node:assert/strict";
import { createCipheriv } from "node:crypto";
import { request } from "node:http";
import { authorization } from "../p2p/local-nodes.ts";
import { digestOf, manifestType } from "../registry/push.ts";
import type { Server } from "./servers.ts";

export interface Image {
  readonly repository: string;
  readonly tag: string;
  readonly manifest: string;
  readonly config: string;
  readonly layer: string;
}

/**
 * The images repeat after this many, long after they were collected and evicted. Caches with a fixed
 * limit of thousands of entries would otherwise keep filling for hours.
 */
const imagesCount = 40;
/** A node keeps the files of its cached layers open. With one size, their number is constant. */
const layerBytes = 4_500_000;
const requestMsMax = 120_000;

export async function send(
  server: Server,
  path: string,
  init: RequestInit = {},
): Promise<Response> {
  const type = path.includes("/manifests/") ? manifestType : "application/octet-stream";
  const response = await fetch(server.url + path, {
    ...init,
    headers: { authorization, ...(init.body ? { "content-type": type } : {}) },
    signal: AbortSignal.timeout(requestMsMax),
  });
  if (response.ok) return response;
  throw new Error(`${server.name}: ${path}: ${response.status} ${await response.text()}`);
}

export async function pushImage(registry: Server, turn: number): Promise<Image> {
  const number = turn % imagesCount;
  const repository = `library/app-${number % 5}`;
  const tag = `v${number}`;
  const upload = async (kind: string, body: Buffer) => {
    const digest = digestOf(body);
    await send(registry, `/v2/${repository}/blobs/uploads/?digest=${digest}`, {
      method: "POST",
      body,
    });
    return { mediaType: `application/vnd.oci.image.${kind}`, digest, size: body.length };
  };
  const json = (value: object) => Buffer.from(JSON.stringify(value));
  const noise = createCipheriv("aes-128-ctr", tag.padEnd(16), Buffer.alloc(16));
  const layer = await upload("layer.v1.tar", noise.update(Buffer.alloc(layerBytes)));
  const config = await upload(
    "config.v1+json",
    json({ architecture: "amd64", os: "linux", author: tag }),
  );
  const body = json({ schemaVersion: 2, mediaType: manifestType, config, layers: [layer] });
  await send(registry, `/v2/${repository}/manifests/${tag}`, { method: "PUT", body });
  return { repository, tag, manifest: digestOf(body), config: config.digest, layer: layer.digest };
}

export async function pullImage(server: Server, image: Image): Promise<void> {
  await pullManifest(server, image);
  for (const digest of [image.config, image.layer]) {
    await pull(server, `/v2/${image.repository}/blobs/${digest}`, digest);
  }
}

export async function pullManifest(server: Server, image: Image): Promise<void> {
  await pull(server, `/v2/${image.repository}/manifests/${image.tag}`, image.manifest);
}

/** Throws an AssertionError if the content is wrong. */
async function pull(server: Server, path: string, digest: string): Promise<void> {
  const response = await send(server, path);
  const found = digestOf(new Uint8Array(await response.arrayBuffer()));
  assert.equal(found, digest, `${server.name} returned the wrong content for ${path}`);
}

export async function deleteImage(registry: Server, image: Image): Promise<void> {
  await send(registry, `/v2/${image.repository}/manifests/${image.manifest}`, { method: "DELETE" });
}

export async function abortPull(server: Server, image: Image): Promise<void> {
  const response = await send(server, `/v2/${image.repository}/blobs/${image.layer}`);
  await response.body?.cancel();
}

/** Closes the connection after half of a chunk, and leaves the upload to expire. */
export async function abortPush(registry: Server): Promise<void> {
  const opened = await send(registry, "/v2/library/aborted/blobs/uploads/", { method: "POST" });
  const url = new URL(opened.headers.get("location") ?? "", registry.url);
  const half = Buffer.alloc(64 * 1024);
  const headers = { authorization, "content-length": 2 * half.length };
  const upload = request(url, { method: "PATCH", headers, agent: false });
  await new Promise((resolve, reject) => upload.on("error", reject).write(half, resolve));
  upload.destroy();
}
