// Implements `Objects` with block blobs. A part of a multipart upload is a block.
//
// Azure has no uploads: uncommitted blocks belong to the blob's name, not to a writer. So every block
// gets a random ID, which stands for the part's ETag, and a commit names only its own blocks. If another
// writer has written or deleted the blob, Azure has discarded those blocks and rejects the commit. Two
// writers can therefore never mix their bytes. Azure discards abandoned blocks after 7 days.

import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import type { BlockBlobClient } from "@azure/storage-blob";
import { type Env, errorCode, IoError } from "@sampan/env";
import type { AzureTarget } from "../objects/azure-target.ts";
import { readFailure } from "../objects/failure.ts";
import {
  largeWriteTimeoutFactor,
  type Multipart,
  type ObjectBody,
  type ObjectContent,
  type ObjectKeys,
  type ObjectRange,
  type ObjectStat,
  type Objects,
  type Part,
  type PutOptions,
  type RequestOptions,
} from "../objects/objects.ts";
import { chunked, deleteEach, firstKeys } from "../objects/requests.ts";
import { AzureClient } from "./client.ts";
import { malformed } from "./errors.ts";
import { isDirectory, listPages, listPagesAfter, namesPerPageMax } from "./listing.ts";
import { UrlSigner } from "./signed-urls.ts";

export class AzureObjects implements Objects {
  readonly service = "Azure";
  /** No upload needs an abort, so the empty list is complete. */
  readonly listsMultiparts = true;
  readonly #env: Env;
  readonly #container: string;
  readonly #client: AzureClient;
  readonly #signer: UrlSigner;
  readonly #onlyNew: { readonly conditions?: { readonly ifNoneMatch: "*" } };

  constructor(env: Env, target: AzureTarget, options: RequestOptions = {}) {
    this.#env = env;
    this.#container = target.container;
    this.#client = new AzureClient(env, target, options);
    this.#signer = new UrlSigner(env.clock, this.#client, target);
    this.#onlyNew = options.conditionalWrites === "off" ? {} : { conditions: { ifNoneMatch: "*" } };
  }

  async put(key: string, bytes: ObjectBody, options: PutOptions = {}): Promise<void> {
    const { open, md5 } = await prepare(bytes);
    await this.#call("put", key, async (blob) => {
      const got = await blob.upload(open, bytes.byteLength, {
        // Azure rejects a body that does not match, and keeps the hash.
        blobHTTPHeaders: { blobContentMD5: md5 },
        // A name must be a C# identifier.
        metadata: renamed(options.metadata, "-", "_"),
        ...(options.onlyNew === true && this.#onlyNew),
      });
      checkReceipt(got.contentMD5, md5);
    });
  }

  async get(key: string, range: ObjectRange | null): Promise<ObjectContent> {
    return await this.#call("get", key, async (blob) => {
      const count = range === null ? undefined : range.end - range.start;
      const got = await blob.download(range?.start ?? 0, count, { maxRetryRequests: 0 });
      const stream = got.readableStreamBody;
      if (!(stream instanceof Readable)) throw malformed("the response has no body");
      // The reader gets the error when it starts.
      stream.on("error", () => {});
      const start = Number(/^bytes (\d+)-/.exec(got.contentRange ?? "")?.[1] ?? 0);
      if (start !== (range?.start ?? 0)) {
        stream.destroy();
        throw malformed("the response has another range than the one requested");
      }
      return { bytes: got.contentLength ?? null, body: this.#bodyOf(stream) };
    });
  }

  async read(key: string): Promise<Buffer | null> {
    const content = await this.get(key, null).catch(nullIfAbsent);
    return content && (await buffer(content.body));
  }

  async head(key: string, abortSignal?: AbortSignal): Promise<ObjectStat | null> {
    return await this.#call("head", key, async (blob) => {
      const got = await blob.getProperties(abortSignal === undefined ? {} : { abortSignal });
      if (isDirectory(got.metadata)) return null;
      const { contentLength: bytes, lastModified } = got;
      const modifiedMs = lastModified?.getTime() ?? Number.NaN;
      // A default would make the blob look truncated, or old enough to sweep.
      if (bytes === undefined || Number.isNaN(bytes + modifiedMs)) {
        throw malformed("the response lacks the blob's size or time");
      }
      return { bytes, modifiedMs, metadata: renamed(got.metadata, "_", "-") };
    }).catch(nullIfAbsent);
  }

  /** Also discards uncommitted blocks. Soft deletion and versioning keep their copies out of sight. */
  async delete(key: string): Promise<void> {
    await this.#call("delete", key, (blob) => blob.delete()).catch(nullIfAbsent);
  }

  deleteAll(keys: readonly string[]): Promise<void> {
    return deleteEach(this, keys);
  }

  pages(
    prefix: string,
    after: string | null = null,
    pageKeysMax: number = namesPerPageMax,
  ): AsyncGenerator<ObjectKeys> {
    const listed = { client: this.#client, container: this.#container };
    if (after !== null) return listPagesAfter(listed, prefix, after);
    const query = { prefix, pageKeysMax: Math.min(pageKeysMax, namesPerPageMax), isShallow: false };
    return listPages(listed, query);
  }

  children(folder: string): AsyncGenerator<ObjectKeys> {
    const listed = { client: this.#client, container: this.#container };
    return listPages(listed, { prefix: folder, pageKeysMax: namesPerPageMax, isShallow: true });
  }

  list(prefix: string, after: string | null, limit: number): Promise<ObjectKeys> {
    return firstKeys(this.pages(prefix, after, limit), limit);
  }

  async checkListing(prefix: string): Promise<void> {
    await this.pages(prefix, null, 1).next();
  }

  async startMultipart(): Promise<string> {
    return this.#env.random.uuid();
  }

  async putPart(key: string, { number, bytes }: Part): Promise<string> {
    // All block IDs of a blob must have the same length.
    const id = Buffer.from(this.#env.random.uuid()).toString("base64");
    const { open, md5 } = await prepare(bytes);
    await this.#call(`put block ${number}`, key, async (blob) => {
      const got = await blob.stageBlock(id, open, bytes.byteLength, {
        transactionalContentMD5: md5,
      });
      checkReceipt(got.contentMD5, md5);
    });
    return id;
  }

  /** A repeated commit finds its blocks among the committed ones, or fails the condition. */
  async complete(
    key: string,
    _uploadId: string,
    parts: readonly { readonly etag: string }[],
  ): Promise<void> {
    const ids = parts.map(({ etag }) => etag);
    await this.#call("commit blocks", key, (blob) =>
      blob.commitBlockList(ids, { ...this.#onlyNew }),
    );
  }

  /** Only a write or deletion of the blob discards blocks, and that could destroy another's work. */
  async abort(): Promise<void> {}

  async multiparts(): Promise<string[]> {
    return [];
  }

  async multipartsUnder(): Promise<Multipart[]> {
    return [];
  }

  signedUrl(key: string, seconds: number): Promise<string> {
    return this.#signer.sign(key, seconds);
  }

  close(): void {
    this.#client.close();
  }

  async #call<T>(
    what: string,
    key: string,
    attempt: (blob: BlockBlobClient) => Promise<T>,
  ): Promise<T> {
    try {
      return await this.#client.call(what, (service) =>
        attempt(service.getContainerClient(this.#container).getBlockBlobClient(key)),
      );
    } catch (error) {
      // Azure documents this code for a soft-deleted blob, but also sends it for a wrong account.
      const isUnclear =
        error instanceof IoError && readFailure(error.cause).name === "ResourceNotFound";
      if (!isUnclear || (await this.list(key, null, 1)).keys[0] === key) throw error;
      throw new IoError("not-found", `${what}: the blob does not exist`, error.cause);
    }
  }

  /** Drops a body that the caller never starts to read, because it would hold its connection forever. */
  #bodyOf(stream: Readable): AsyncIterable<Uint8Array> {
    const unreadMsMax = this.#client.idleTimeoutMs * largeWriteTimeoutFactor;
    const unread = this.#env.clock.timer(unreadMsMax, () => stream.destroy());
    stream.once("close", () => unread.cancel());
    return (async function* () {
      unread.cancel();
      try {
        yield* stream;
      } catch {
        // The SDK calls every interruption a corruption of data.
        throw new IoError("unavailable", "get: the response from Azure was interrupted");
      }
    })();
  }
}

async function prepare(bytes: ObjectBody): Promise<{ open(): Readable; readonly md5: Buffer }> {
  const body = chunked(bytes);
  const hash = createHash("md5");
  for await (const chunk of body.chunks()) hash.update(chunk);
  return { open: () => Readable.from(body.chunks(), { highWaterMark: 1 }), md5: hash.digest() };
}

/** Azure returns the hash of what it has received. */
function checkReceipt(received: Uint8Array | undefined, sent: Buffer): void {
  if (received === undefined || sent.equals(received)) return;
  throw malformed("the service has stored other bytes than were sent");
}

function renamed(
  metadata: Readonly<Record<string, string>> | undefined,
  from: string,
  to: string,
): Record<string, string> {
  const entries = Object.entries(metadata ?? {});
  return Object.fromEntries(entries.map(([name, value]) => [name.replaceAll(from, to), value]));
}

function nullIfAbsent(error: unknown): null {
  if (errorCode(error) === "not-found") return null;
  throw error;
}
