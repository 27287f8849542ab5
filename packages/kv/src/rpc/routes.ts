// Combines a service's method table and its handlers into routes for any transport.

import type { Message } from "../proto/codec.ts";
import type { Method, Service } from "../proto/service.ts";
import type { Call, Handlers } from "./handlers.ts";
import type { LargeRequests } from "./large-requests.ts";

/** One implemented method, with its message types erased. */
export type Route = {
  /** The HTTP/2 path, such as `/grpc.health.v1.Health/Check`. */
  readonly path: string;
  readonly request: Message<unknown>;
  readonly response: Message<unknown>;
  /** Where its large messages wait for memory. */
  readonly large?: LargeRequests;
  /** See `Handlers`. */
  readonly refuseField?: (reason: string) => object | null;
} & (
  | { readonly streams: false; readonly answer: UnaryHandler }
  | { readonly streams: true; readonly answer: StreamHandler }
);

type UnaryHandler = (request: unknown, call: Call) => object | Promise<object>;
type StreamHandler = (requests: AsyncIterable<unknown>, call: Call) => AsyncIterable<object>;

/** Returns a route for each method that has a handler. */
export function routes<Methods extends object>(
  service: Service<Methods>,
  handlers: Handlers<Methods>,
  large?: LargeRequests,
): readonly Route[] {
  const answers = handlers as Readonly<Record<string, unknown>>;
  return methodsOf(service)
    .filter(({ name }) => answers[name] !== undefined)
    .map(({ name, path, method: { request, response, streams } }) => {
      const refuseField = (reason: string) =>
        handlers.refuseField?.(name as keyof Methods, reason) ?? null;
      const answer = answers[name];
      return { path, request, response, streams, large, refuseField, answer } as Route;
    });
}

interface PathedMethod {
  readonly name: string;
  readonly path: string;
  readonly method: Method<unknown, unknown>;
}

export function methodsOf(service: Service<object>): readonly PathedMethod[] {
  return Object.entries(service.methods).map(([name, method]) => ({
    name,
    path: `/${service.name}/${name}`,
    method,
  }));
}
