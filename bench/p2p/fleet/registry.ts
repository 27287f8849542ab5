// A private registry of random images, which accepts any bearer token and counts what it serves.

import { randomBytes } from "node:crypto";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type Digest, formatContentRange, parseRange } from "@sampan/oci/model";
import { sha256 } from "../random-blob.ts";

export const manifestType = "application/vnd.oci.image.manifest.v1+json";
/** How many layers a client requests at once, as containerd does. */
export const layersAtOnce = 3;

export interface Descriptor {
  readonly mediaType: string;
  readonly digest: Digest;
  readonly size: number;
}

export interface Image {
  readonly registry: string;
  readonly repository: string;
  readonly tag: string;
  readonly digest: Digest;
  readonly config: Descriptor;
  readonly layers: readonly Descriptor[];
}

export interface FleetRegistry {
  readonly served: { requests: number; bytes: number };
  addImage(layers: number, layerBytes: number): Image;
  close(): void;
}

export async function serveRegistry(): Promise<FleetRegistry> {
  const served = { requests: 0, bytes: 0 };
  /** By digest or tag. */
  const objects = new Map<string, Descriptor & { readonly content: Buffer }>();
  const server = createServer(({ headers, method, url = "" }, response) => {
    served.requests += 1;
    if (!headers.authorization?.startsWith("Bearer ")) {
      const challenge = `Bearer realm="http://${registry}/token",service="bench"`;
      return void response.writeHead(401, { "www-authenticate": challenge }).end();
    }
    const found = objects.get(url.split("?")[0]?.split("/").at(-1) ?? "");
    if (found === undefined) return void response.writeHead(404).end();
    const asked = parseRange(headers.range, found.size);
    const range = asked.type === "partial" ? asked.range : null;
    const part = found.content.subarray(range?.start, range?.end);
    if (method === "GET") served.bytes += part.length;
    response.writeHead(range === null ? 200 : 206, {
      "accept-ranges": "bytes",
      "content-length": part.length,
      "content-type": found.mediaType,
      "docker-content-digest": found.digest,
      ...(range && { "content-range": formatContentRange(range, found.size) }),
    });
    response.end(part);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const registry = `127.0.0.1:${(server.address() as AddressInfo).port}`;

  const add = (mediaType: string, content: Buffer, ...tags: string[]): Descriptor => {
    const digest = `sha256:${sha256(content)}` as Digest;
    const descriptor = { mediaType, digest, size: content.length };
    for (const name of [digest, ...tags]) objects.set(name, { ...descriptor, content });
    return descriptor;
  };
  const json = (value: object): Buffer => Buffer.from(JSON.stringify(value));
  return {
    served,
    addImage(count, layerBytes) {
      const tag = `v${objects.size}`;
      const layers = Array.from({ length: count }, () =>
        add("application/vnd.oci.image.layer.v1.tar+gzip", randomBytes(layerBytes)),
      );
      const config = add("application/vnd.oci.image.config.v1+json", json({ tag }));
      const manifest = json({ schemaVersion: 2, mediaType: manifestType, config, layers });
      const { digest } = add(manifestType, manifest, tag);
      return { registry, repository: `team/${tag}`, tag, digest, config, layers };
    },
    close: () => server.close().closeAllConnections(),
  };
}
