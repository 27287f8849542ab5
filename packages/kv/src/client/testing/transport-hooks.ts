// A transport that lets a test watch, withhold and replace a client's calls.

import assert from "node:assert/strict";
import type { Draft } from "../../proto/codec.ts";
import {
  type BatchCommandsRequest,
  BatchCommandsResponse,
  type CommandRequest,
  type CommandResponse,
} from "../../proto/tikvpb.ts";
import type { CallOptions, Transport } from "../transport.ts";

export type Call = (request: never, options?: CallOptions) => unknown;

export interface Hooks {
  /** Returns false to withhold the request from the store. */
  onRequest?(request: CommandRequest): boolean;
  onSent?(frame: BatchCommandsRequest): void;
  onReceived?(frame: BatchCommandsResponse): void;
  /** Returns a response to deliver instead of the store's. */
  replace?(response: CommandResponse): Draft<CommandResponse> | null;
  onClose?(address: string): void;
  /** Wrappers of unary calls, by name. */
  readonly calls?: Readonly<Record<string, (call: Call) => Call>>;
}

export function withHooks(real: Transport, hooks: Hooks): Transport {
  async function* sent(frames: AsyncIterable<BatchCommandsRequest>) {
    for await (const frame of frames) {
      hooks.onSent?.(frame);
      const passes = frame.requests.map((each) => each && (hooks.onRequest?.(each) ?? true));
      const requests = frame.requests.filter((_, index) => passes[index]);
      yield { requests, requestIds: frame.requestIds.filter((_, index) => passes[index]) };
    }
  }
  const BatchCommands = (call: Call): Call =>
    async function* (frames, options) {
      const received = call(sent(frames) as never, options);
      for await (const frame of received as AsyncIterable<BatchCommandsResponse>) {
        hooks.onReceived?.(frame);
        const responses = frame.responses.map((each) => (each && hooks.replace?.(each)) ?? each);
        const decoded = BatchCommandsResponse.decode(
          BatchCommandsResponse.encode({ ...frame, responses }),
        );
        assert.ok(decoded.ok);
        yield decoded.value;
      }
    };
  return {
    connect: (address) => ({
      close: () => hooks.onClose?.(address),
      client(service) {
        const calls: Record<string, Call> = { ...real.connect(address).client(service) };
        for (const [name, wrap] of Object.entries({ BatchCommands, ...hooks.calls })) {
          if (calls[name] !== undefined) calls[name] = wrap(calls[name]);
        }
        return calls as never;
      },
    }),
  };
}
