// An in-memory transport that calls the handlers directly, encoding and decoding every message. If
// a server stops or is replaced, its calls in flight fail, although it may have executed them.

import { setMaxListeners } from "node:events";
import type { Draft, Message } from "../../proto/codec.ts";
import type { Service } from "../../proto/service.ts";
import { CallRefused, statusCodes } from "../../rpc/handlers.ts";
import { methodsOf, type Route } from "../../rpc/routes.ts";
import type { CallOptions, Client, Transport } from "../transport.ts";

/** Returns the routes of the server at an address, or null if there is none. */
export type FindServer = (address: string) => readonly Route[] | null;

/** gRPC status codes. */
const unimplemented = 12;
const unavailable = 14;

export class CallFailed extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

export function createHandlerTransport(find: FindServer): Transport {
  return {
    connect: (address) => ({
      client: (service) => clientOf(service, () => find(address)),
      close: () => undefined,
    }),
  };
}

function clientOf<Methods extends object>(
  service: Service<Methods>,
  server: () => readonly Route[] | null,
): Client<Methods> {
  const callers = methodsOf(service).map(({ name, path, method }) => {
    const find = (): Route => {
      const routes = server();
      if (routes === null) throw new CallFailed(unavailable, "connection refused");
      const route = routes.find((each) => each.path === path);
      if (route === undefined) throw new CallFailed(unimplemented, `${path} is unknown`);
      return route;
    };
    return [name, method.streams ? callStream(find) : callOne(find)];
  });
  return Object.fromEntries(callers) as Client<Methods>;
}

function callOne(find: () => Route) {
  return async (draft: object, { signal }: CallOptions = {}): Promise<unknown> => {
    const route = find();
    if (route.streams) throw new CallFailed(unimplemented, "the method streams");
    const call = { signal: signal ?? new AbortController().signal };
    let answer: object;
    try {
      answer = await route.answer(throughBytes(route.request, draft), call);
    } catch (error) {
      // Like gRPC's client, give the error the number of its status.
      if (error instanceof CallRefused) Object.assign(error, { code: statusCodes[error.status] });
      throw error;
    }
    checkSame(route, find);
    return throughBytes(route.response, answer);
  };
}

function callStream(find: () => Route) {
  return async function* (
    requests: AsyncIterable<object>,
    { signal }: CallOptions = {},
  ): AsyncIterable<unknown> {
    const route = find();
    if (!route.streams) throw new CallFailed(unimplemented, "the method does not stream");
    const caller = new AbortController();
    setMaxListeners(0, caller.signal);
    const abort = () => caller.abort();
    signal?.addEventListener("abort", abort);
    try {
      const arrived = (async function* () {
        for await (const draft of requests) {
          checkSame(route, find);
          yield throughBytes(route.request, draft);
        }
      })();
      for await (const answer of route.answer(arrived, { signal: caller.signal })) {
        checkSame(route, find);
        yield throughBytes(route.response, answer);
      }
    } finally {
      signal?.removeEventListener("abort", abort);
      abort();
    }
  };
}

function checkSame(route: Route, find: () => Route): void {
  if (find() !== route) throw new CallFailed(unavailable, "the connection was lost");
}

function throughBytes(message: Message<unknown>, draft: object): unknown {
  const decoded = message.decode(message.encode(draft as Draft<unknown>));
  if (!decoded.ok) throw new Error(decoded.error.text);
  return decoded.value;
}
