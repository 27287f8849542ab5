// Writes and reads images with the distribution API. It shares no code with Sampan's own client,
// which replication uses, so that a fault there cannot hide itself.

import { equal, ok } from "node:assert/strict";
import { type Content, contentsOf, type TestImage, type TestIndex } from "@sampan/oci/testing";

export type Image = TestImage | TestIndex;

export interface RegistryClient {
  /** Returns the response whatever its status. `path` may also be a URL of this registry. */
  request(method: string, path: string, init?: RequestParts): Promise<Response>;
  /** Without a tag, pushes by digest. */
  push(repository: string, image: Image, tag?: string): Promise<void>;
  pushBlob(repository: string, blob: Content): Promise<void>;
  /** Returns null if the tag or digest does not exist. */
  resolve(repository: string, reference: string): Promise<string | null>;
  /** Asserts that the reference resolves to the image, and compares every byte of its content. */
  expectImage(repository: string, reference: string, image: Image): Promise<void>;
  /** Returns the digests in the index at `path`. */
  listIndex(path: string): Promise<string[]>;
}

interface RequestParts {
  readonly contentType?: string;
  readonly body?: Uint8Array | string;
}

export interface Login {
  readonly username: string;
  readonly password: string;
}

const manifestTypes = [
  "application/vnd.oci.image.manifest.v1+json",
  "application/vnd.oci.image.index.v1+json",
];

/** Returns the headers that authenticate a request for this path. */
export type Authenticate = (path: string) => Promise<Readonly<Record<string, string>>>;

export function basic({ username, password }: Login): { authorization: string } {
  return { authorization: `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}` };
}

export function createRegistryClient(
  url: string,
  login: Login | Authenticate | null,
): RegistryClient {
  const request: RegistryClient["request"] = async (method, path, { contentType, body } = {}) => {
    const target = new URL(path, url);
    const credentials =
      typeof login === "function" ? await login(target.pathname) : login && basic(login);
    const headers = new Headers(credentials ?? {});
    if (path.startsWith("/v2/")) headers.set("accept", manifestTypes.join(", "));
    if (contentType !== undefined) headers.set("content-type", contentType);
    // On a busy machine, the server may close an idle connection just as it is reused.
    headers.set("connection", "close");
    return fetch(target, { method, headers, body: body ?? null });
  };

  const pushBlob = async (repository: string, blob: Content) => {
    const started = await expectOk(request("POST", `/v2/${repository}/blobs/uploads/`));
    const location = new URL(started.headers.get("location") ?? "", url);
    location.searchParams.set("digest", blob.digest);
    const parts = { contentType: "application/octet-stream", body: blob.bytes };
    await expectOk(request("PUT", location.href, parts));
  };

  const resolve: RegistryClient["resolve"] = async (repository, reference) => {
    const response = await request("HEAD", `/v2/${repository}/manifests/${reference}`);
    if (response.status === 404) return null;
    equal(response.status, 200, `HEAD ${response.url} returned ${response.status}`);
    return response.headers.get("docker-content-digest");
  };

  return {
    request,
    resolve,
    pushBlob,
    async push(repository, image, tag) {
      for (const content of contentsOf(image)) {
        if (!isManifest(content)) {
          await pushBlob(repository, content);
          continue;
        }
        const reference = content === image.manifest ? (tag ?? content.digest) : content.digest;
        const parts = { contentType: content.mediaType, body: content.bytes };
        await expectOk(request("PUT", `/v2/${repository}/manifests/${reference}`, parts));
      }
    },
    async expectImage(repository, reference, image) {
      const found = await resolve(repository, reference);
      const { digest } = image.manifest;
      equal(
        found,
        digest,
        `${url}/${repository}:${reference} is ${found}, but should be ${digest}`,
      );
      for (const content of contentsOf(image)) {
        const kind = isManifest(content) ? "manifests" : "blobs";
        const path = `/v2/${repository}/${kind}/${content.digest}`;
        const response = await expectOk(request("GET", path));
        const bytes = Buffer.from(await response.arrayBuffer());
        ok(bytes.equals(content.bytes), `${response.url} has other bytes than were pushed`);
      }
    },
    async listIndex(path) {
      const response = await expectOk(request("GET", path));
      const index = (await response.json()) as { manifests: { digest: string }[] };
      return index.manifests.map((manifest) => manifest.digest);
    },
  };
}

/** Throws with the response's body unless its status is 2xx. */
export async function expectOk(pending: Promise<Response>): Promise<Response> {
  const response = await pending;
  if (response.ok) return response;
  throw new Error(`${response.url} returned ${response.status}: ${await response.text()}`);
}

function isManifest(content: Content): boolean {
  return manifestTypes.includes(content.mediaType);
}
