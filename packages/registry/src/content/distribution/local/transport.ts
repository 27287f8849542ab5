// An HTTP client that passes each request directly to the /v2/ handlers of this process.

import { IoError } from "@sampan/env";
import type { MemoryBudget } from "@sampan/env/memory";
import type { HttpClient, HttpRequest, HttpResponse } from "@sampan/oci/remote";
import { streamBlobBody } from "../../../base/index.ts";
import type { Distribution } from "../distribution.ts";
import { type Reply, replyHeader } from "../reply.ts";
import type { RequestBody, TakeChunk } from "../request.ts";

export function createLocalTransport(distribution: Distribution, budget: MemoryBudget): HttpClient {
  return {
    async send(request: HttpRequest): Promise<HttpResponse> {
      const { method, url, headers, signal } = request;
      signal?.throwIfAborted();
      const path = url.pathname;
      const query = url.search.slice(1);
      const body = new LocalBody(request);
      try {
        const reply = await distribution.answer(distribution.match(method, path), {
          method,
          path,
          query,
          headers,
          origin: "",
          clientAddress: null,
          body,
        });
        return responseOf(request, reply, budget);
      } catch (error) {
        throw body.failure === null ? error : body.failure.error;
      }
    },
    close: () => {},
  };
}

/**
 * A failure of the body's source looks to the handler like a client that disconnected, so the upload
 * stays resumable. The caller gets the original error.
 */
class LocalBody implements RequestBody {
  readonly bytes: number;
  failure: { readonly error: unknown } | null = null;
  readonly #request: HttpRequest;

  constructor(request: HttpRequest) {
    this.bytes = request.body?.bytes ?? 0;
    this.#request = request;
  }

  async drain(take: TakeChunk): Promise<void> {
    for await (const chunk of this.#chunks()) await take(chunk);
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    const { body, signal } = this.#request;
    if (body === undefined) return;
    try {
      for await (const chunk of body.open()) {
        signal?.throwIfAborted();
        yield chunk;
      }
    } catch (error) {
      this.failure = { error };
      throw new IoError("aborted", "the source of the request body failed", error);
    }
  }
}

function responseOf(
  { method, signal }: HttpRequest,
  reply: Reply,
  budget: MemoryBudget,
): HttpResponse {
  async function* stream(): AsyncGenerator<Uint8Array> {
    if (reply.body === null || method === "HEAD") return;
    for await (const chunk of streamBlobBody(reply.body, budget)) {
      signal?.throwIfAborted();
      yield chunk;
    }
  }
  return {
    status: reply.status,
    // A caller in this process must not wait a minute for a full disk, so it uses its own backoff.
    header: (name) => (name === "retry-after" ? null : replyHeader(reply, name)),
    stream,
    async bytes(limit: number): Promise<Uint8Array> {
      if (Number(replyHeader(reply, "content-length")) > limit) {
        throw new IoError("too-large", `the response is larger than ${limit} bytes`);
      }
      return Buffer.concat(await Array.fromAsync(stream()));
    },
    discard: () => {},
  };
}
