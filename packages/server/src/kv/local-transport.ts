// Calls the PD in this process without a connection. A process that runs alone need not trust its own TLS
// certificate, or be able to reach its advertised address.

import { assert } from "@sampan/env";
import type { Transport } from "@sampan/kv/client";
import type { Route } from "@sampan/kv/rpc";
import type { CallOptions, Client } from "@sampan/kv/rpc/client";

/** Every address leads to `routes`. Streams are not supported. */
export function createLocalTransport(routes: readonly Route[]): Transport {
  async function call(path: string, draft: object, { signal }: CallOptions = {}): Promise<unknown> {
    const route = routes.find((each) => each.path === path);
    if (route === undefined || route.streams)
      throw new Error(`cannot call ${path} in this process`);
    const asked = complete(route.request, draft);
    const answer = await route.answer(asked, { signal: signal ?? new AbortController().signal });
    return complete(route.response, answer);
  }
  return {
    connect: () => ({
      client<Methods extends object>(service: {
        readonly name: string;
        readonly methods: Methods;
      }) {
        const callers = Object.keys(service.methods).map((name) => [
          name,
          call.bind(null, `/${service.name}/${name}`),
        ]);
        return Object.fromEntries(callers) as Client<Methods>;
      },
      close() {},
    }),
  };
}

/** Fills in the fields that the draft leaves out, as a connection would. */
function complete(message: Route["request"], draft: object): unknown {
  const decoded = message.decode(message.encode(draft));
  assert(decoded.ok, "an encoded message can be decoded");
  return decoded.value;
}
