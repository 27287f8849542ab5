// One call to a store's change feed, on a connection of its own.

import { type Env, IoError } from "@sampan/env";
import { Channel, unlessAborted, waitAtMost } from "@sampan/env/async";
import type { Transport } from "../../client/transport.ts";
import { Feed, type FollowRequest, type FollowResponse } from "../../proto/feedpb.ts";

/** The responses that may be in flight from one store. Each has about 1 MiB, or one larger value. */
const responsesMax = 4;
/** A running store sends several heartbeats in this time. */
const silenceMsMax = 15_000;

export interface StoreCall {
  readonly transport: Transport;
  readonly address: string;
  /** Returns the next request. If it is null, the call ends without starting a feed. */
  readonly request: (() => FollowRequest) | null;
}

/** Fails if the call does, if the store is silent, or if the signal is aborted. */
export async function* streamFromStore(
  env: Env,
  { address, request, transport }: StoreCall,
  signal: AbortSignal,
): AsyncGenerator<FollowResponse> {
  const requests = new Channel<FollowRequest>();
  const ask = () => (request === null ? requests.end() : requests.push(request()));
  const call = new AbortController();
  const connection = transport.connect(address);
  try {
    for (let count = 0; count < responsesMax; count += 1) ask();
    const stream = connection.client(Feed).Follow(requests, { signal: call.signal });
    const responses = stream[Symbol.asyncIterator]();
    for (;;) {
      const next = await waitAtMost(env, silenceMsMax, unlessAborted(responses.next(), signal));
      if (next === null)
        throw new IoError("unavailable", `no response for ${silenceMsMax / 1_000} s`);
      if (next.done === true) return;
      yield next.value;
      ask();
    }
  } finally {
    call.abort();
    requests.end();
    connection.close();
  }
}
