// gRPC services as tables, from which the server builds its routes and the client its methods.

import type { Message } from "./codec.ts";

export interface Method<Request, Response, Streams extends boolean = boolean> {
  readonly request: Message<Request>;
  readonly response: Message<Response>;
  /** True for a bidirectional stream, false for a unary call. */
  readonly streams: Streams;
}

export interface Service<Methods> {
  /** The full name, including the package, as in the path `/grpc.health.v1.Health/Check`. */
  readonly name: string;
  readonly methods: Methods;
}

export function service<Methods>(name: string, methods: Methods): Service<Methods> {
  return { name, methods };
}

export function unary<Request, Response>(
  request: Message<Request>,
  response: Message<Response>,
): Method<Request, Response, false> {
  return { request, response, streams: false };
}

export function stream<Request, Response>(
  request: Message<Request>,
  response: Message<Response>,
): Method<Request, Response, true> {
  return { request, response, streams: true };
}
