// Types for the handlers of a service, independent of the transport.

import type { Draft } from "../proto/codec.ts";
import type { Method } from "../proto/service.ts";

export interface Call {
  /**
   * Lets a stream's latest message count as memory in use until the returned function is called, even if
   * further ones are read. Returns null if the message is too short to count.
   */
  readonly keepRoom?: () => (() => void) | null;
  /** Aborted when the client cancels the call or its connection breaks. */
  readonly signal: AbortSignal;
  /** The `user-agent` header of a unary call. */
  readonly userAgent?: string | undefined;
  /** It is absent in in-memory transports. */
  readonly outbox?: Outbox | undefined;
  /** Asks for memory for a response that has grown to this size. After false, the response is dropped. */
  readonly mayHold?: ((bytes: number) => boolean) | undefined;
}

/** The responses of a call that are still in the server's memory. */
export interface Outbox {
  /** It is the same object for all calls of one connection. */
  readonly connection?: object | undefined;
  unsentBytes(): number;
  /** Breaks the call off, and drops them. */
  reset(): void;
}

/** The gRPC statuses that a handler may fail with, and their numbers. */
export const statusCodes = {
  "invalid-argument": 3,
  "not-found": 5,
  "resource-exhausted": 8,
  "failed-precondition": 9,
  "out-of-range": 11,
  unimplemented: 12,
  unavailable: 14,
} as const;

/** Thrown by a handler to fail a call with a gRPC status and a message for the client. */
export class CallRefused extends Error {
  /** The gRPC status name, in kebab case. */
  readonly status: keyof typeof statusCodes;

  constructor(status: CallRefused["status"], message: string) {
    super(message);
    this.status = status;
  }
}

/** Thrown for a request with a field that is not supported. */
export class FieldRefused extends CallRefused {
  constructor(reason: string) {
    super("invalid-argument", reason);
  }
}

/**
 * Implements a method. Any exception other than `CallRefused` is a server fault and becomes the
 * status INTERNAL. Other errors for the client are fields of the response.
 */
export type Handler<Of> =
  Of extends Method<infer Request, infer Response, infer Streams>
    ? Streams extends true
      ? (requests: AsyncIterable<Request>, call: Call) => AsyncIterable<Draft<Response>>
      : (request: Request, call: Call) => Draft<Response> | Promise<Draft<Response>>
    : never;

/** A method without a handler returns UNIMPLEMENTED, which clients use to detect features. */
export type Handlers<Methods> = { readonly [Name in keyof Methods]?: Handler<Methods[Name]> } & {
  /** Returns the response to a unary request with a field that is not supported, or null to fail the call. */
  readonly refuseField?: (method: keyof Methods, reason: string) => object | null;
};
