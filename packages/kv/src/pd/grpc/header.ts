// The header of every PD response: the cluster ID and, on failure, the error.

import type { Draft } from "../../proto/codec.ts";
import type { RequestHeader, ResponseHeader } from "../../proto/pdpb/header.ts";
import { CallRefused } from "../../rpc/handlers.ts";

export type Header = Draft<ResponseHeader>;

interface WithHeader {
  readonly header: RequestHeader | null;
}

export class Headers {
  readonly #clusterId: bigint;
  #retirement: string | null = null;

  constructor(clusterId: bigint) {
    this.#clusterId = clusterId;
  }

  get ok(): Header {
    return { clusterId: this.#clusterId };
  }

  /** Makes every later request fail with this message. Returns false if that is so already. */
  retire(message: string): boolean {
    const isNew = this.#retirement === null;
    this.#retirement = message;
    return isNew;
  }

  refused(type: number, message: string): { readonly header: Header } {
    return { header: { clusterId: this.#clusterId, error: { type, message } } };
  }

  /**
   * Wraps a handler with a check of the cluster ID. A client that was configured for another
   * cluster, or whose cluster was recreated, must not use these regions. A mismatch fails with a
   * gRPC status, because clients do not check the header of a TSO response.
   */
  checked<Request extends WithHeader, Reply extends object>(
    answer: (request: Request) => Reply | Promise<Reply>,
  ): (request: Request) => Promise<{ readonly header: Header } & Reply> {
    return async (request) => {
      this.check(request);
      return { header: this.ok, ...(await answer(request)) };
    };
  }

  /** The check of `checked`. Throws `CallRefused`. */
  check({ header }: WithHeader): void {
    if (this.#retirement !== null) throw new CallRefused("failed-precondition", this.#retirement);
    const given = header?.clusterId ?? 0n;
    if (given === this.#clusterId) return;
    const message = `mismatch cluster id, need ${this.#clusterId} but got ${given}`;
    throw new CallRefused("failed-precondition", message);
  }

  /** Like `checked`, for each request of a stream in order. A mismatch ends the stream. */
  checkedStream<Request extends WithHeader, Reply extends object>(
    answer: (request: Request) => Reply | Promise<Reply>,
  ): (requests: AsyncIterable<Request>) => AsyncIterable<{ readonly header: Header } & Reply> {
    const one = this.checked(answer);
    return async function* (requests) {
      for await (const request of requests) yield await one(request);
    };
  }
}
