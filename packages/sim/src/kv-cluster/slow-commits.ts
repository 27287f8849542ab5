// A transport for a client that stalls between its prewrites and its commits.

import type { Clock } from "@sampan/env";
import type { CallOptions, Transport } from "@sampan/kv/client";
import { tikvpb } from "@sampan/kv/proto";

type Frames = AsyncIterable<{ readonly requests?: readonly { readonly type?: string }[] }>;
type BatchCommands = (frames: Frames, options?: CallOptions) => unknown;

/** Holds back each BatchCommands frame that has a commit for `delayMs`. */
export function withSlowCommits(clock: Clock, transport: Transport, delayMs: number): Transport {
  async function* delayed(frames: Frames): Frames {
    for await (const frame of frames) {
      if (frame.requests?.some(({ type }) => type === "commit")) await clock.sleep(delayMs);
      yield frame;
    }
  }
  return {
    connect: (address) => {
      const connection = transport.connect(address);
      return {
        close: () => connection.close(),
        client: (service) => {
          const client = connection.client(service);
          if (service.name !== tikvpb.Tikv.name) return client;
          const send = connection.client(tikvpb.Tikv).BatchCommands as BatchCommands;
          const BatchCommands: BatchCommands = (frames, options) => send(delayed(frames), options);
          return { ...client, BatchCommands };
        },
      };
    },
  };
}
