// The gRPC client. It is generated from the same service tables as the server.

import { setImmediate } from "node:timers/promises";
import {
  type ChannelCredentials,
  type ClientDuplexStream,
  Client as Connection,
  credentials,
  logVerbosity,
  Metadata,
  type ServiceError,
  setLogVerbosity,
} from "@grpc/grpc-js";
import type { Draft, Message } from "../proto/codec.ts";
import type { Method, Service } from "../proto/service.ts";
import { type CallSource, Channels } from "./channels.ts";
import { drained } from "./drained.ts";
import { plainError } from "./lost-connection.ts";
import type { PortAddress } from "./port.ts";
import { methodsOf } from "./routes.ts";
import { omitAddressesFromServerNames } from "./server-name.ts";

export interface CallOptions {
  /** Cancels the call when aborted. The server may or may not have executed it. */
  readonly signal?: AbortSignal;
  /** Request headers of a stream. */
  readonly metadata?: Readonly<Record<string, string>>;
}

/** A client method. It fails with grpc-js's ServiceError, whose `code` is the gRPC status. */
export type Caller<Of> =
  Of extends Method<infer Request, infer Response, infer Streams>
    ? Streams extends true
      ? (requests: AsyncIterable<Draft<Request>>, options?: CallOptions) => AsyncIterable<Response>
      : (request: Draft<Request>, options?: CallOptions) => Promise<Response>
    : never;

export type Client<Methods> = { readonly [Name in keyof Methods]: Caller<Methods[Name]> };

export interface RpcConnection {
  client<Methods extends object>(service: Service<Methods>): Client<Methods>;
  /** True until the server accepts or refuses the connection. Absent in in-memory transports. */
  isConnecting?(): boolean;
  /** Closes the connection. Calls in flight may continue. */
  close(): void;
}

export interface ConnectOptions {
  /** Compresses requests. */
  readonly gzip?: boolean;
  /**
   * If absent, the connection is not encrypted. A function is asked before each call, and returns
   * the same object until the certificates are renewed. An established connection keeps the old ones.
   */
  readonly tls?: TlsIdentity | (() => TlsIdentity);
  /** After this many calls, further ones use a new connection. */
  readonly callsMax?: number;
}

/** Contents of PEM files. */
export interface TlsIdentity {
  /** The CAs that may sign the server's certificate. Defaults to the system's CAs. */
  readonly authorities?: Uint8Array;
  /** The client certificate and key, for mutual TLS. */
  readonly own?: { readonly certificate: Uint8Array; readonly key: Uint8Array };
}

/** TiKV does not limit its responses, and a message over this limit would break a shared stream. */
const responseBytesMax = 2 ** 30;
/** A quarter of a connection's stream IDs, so that the client moves before the server tells it to. */
const callsMaxDefault = 2 ** 28;
/**
 * Until the server responds, grpc-js keeps this much of a call to resend it. PD's Raft stream gets no
 * response, and its small messages take many times their size in memory.
 */
const retryBytesMax = 16 * 1024;

/** Connects on the first call, and reconnects whenever the connection is lost. */
export function connectRpc(
  { host, port }: PortAddress,
  options: ConnectOptions = {},
): RpcConnection {
  // Everything that grpc-js logs is also thrown or returned here.
  setLogVerbosity(logVerbosity.NONE);
  const identity = () => (typeof options.tls === "function" ? options.tls() : options.tls);
  const open = (tls: TlsIdentity | undefined) =>
    new Connection(`${host}:${port}`, credentialsOf(tls), {
      "grpc.max_receive_message_length": responseBytesMax,
      "grpc.enable_channelz": 0,
      "grpc.per_rpc_retry_buffer_size": retryBytesMax,
      ...reconnects,
      ...(options.gzip ? { "grpc.default_compression_algorithm": 2 } : {}),
    });
  const channels = new Channels({ identity, open, callsMax: options.callsMax ?? callsMaxDefault });
  return {
    client: (service) => clientOf(channels, service),
    isConnecting: () => channels.isConnecting(),
    close: () => channels.close(),
  };
}

/** Short backoffs, so that a restarted server is reached soon after it is back. */
const reconnects = {
  // Otherwise a new connection would reuse the socket of the one that was just abandoned.
  "grpc.use_local_subchannel_pool": 1,
  // A restarted server may have a new IP address. The default keeps the old one for 30 s.
  "grpc.dns_min_time_between_resolutions_ms": 500,
  // A dead host sends no reset; calls to it fail after the sum of these two.
  "grpc.keepalive_time_ms": 10_000,
  "grpc.keepalive_timeout_ms": 5_000,
  "grpc.initial_reconnect_backoff_ms": 100,
  "grpc.min_reconnect_backoff_ms": 100,
  "grpc.max_reconnect_backoff_ms": 2_000,
};

function credentialsOf(tls: TlsIdentity | undefined): ChannelCredentials {
  if (tls === undefined) return credentials.createInsecure();
  omitAddressesFromServerNames();
  const buffer = (bytes: Uint8Array | undefined) =>
    bytes === undefined ? null : Buffer.from(bytes);
  return credentials.createSsl(
    buffer(tls.authorities),
    buffer(tls.own?.key),
    buffer(tls.own?.certificate),
  );
}

function clientOf<Methods extends object>(
  channels: CallSource,
  service: Service<Methods>,
): Client<Methods> {
  const callers = methodsOf(service).map(({ name, path, method }) => {
    const call = method.streams ? callStream : callOne;
    return [name, call(channels, path, method)];
  });
  return Object.fromEntries(callers) as Client<Methods>;
}

type AnyMethod = Method<unknown, unknown>;

function callOne(channels: CallSource, path: string, { request, response }: AnyMethod) {
  return (value: object, { signal }: CallOptions = {}): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const cancel = () => call.cancel();
      const { connection, end } = channels.startCall();
      const call = connection.makeUnaryRequest(
        path,
        (draft: object) => request.encode(draft),
        (bytes) => decode(response, bytes),
        value,
        new Metadata(),
        (error: ServiceError | null, answer?: unknown) => {
          end();
          signal?.removeEventListener("abort", cancel);
          if (error === null) resolve(answer);
          else reject(plainError(error));
        },
      );
      if (signal?.aborted) cancel();
      else signal?.addEventListener("abort", cancel);
    });
}

function callStream(channels: CallSource, path: string, { request, response }: AnyMethod) {
  return (
    requests: AsyncIterable<object>,
    { metadata = {}, signal }: CallOptions = {},
  ): AsyncIterable<unknown> => {
    const { connection, end } = channels.startCall();
    const stream = connection.makeBidiStreamRequest(
      path,
      (draft: object) => request.encode(draft),
      (bytes) => decode(response, bytes),
      Metadata.fromHttp2Headers(metadata),
    );
    stream.once("status", end);
    void send(stream, requests);
    return receive(stream, signal);
  };
}

async function* receive(
  stream: ClientDuplexStream<object, unknown>,
  signal: AbortSignal | undefined,
): AsyncIterable<unknown> {
  // Cancelling the call emits an `error` event that would otherwise be unhandled.
  stream.on("error", () => {});
  const cancel = () => stream.cancel();
  if (signal?.aborted) cancel();
  else signal?.addEventListener("abort", cancel);
  try {
    yield* stream;
  } catch (error) {
    throw plainError(error as ServiceError);
  } finally {
    signal?.removeEventListener("abort", cancel);
    cancel();
  }
}

async function send(
  stream: ClientDuplexStream<object, unknown>,
  requests: AsyncIterable<object>,
): Promise<void> {
  try {
    for await (const request of requests) {
      if (stream.destroyed) return;
      if (!stream.write(request)) await drained(stream);
      // grpc-js sends one message in each turn of the event loop, and queues the others. In a busy process
      // that queue would delay PD's Raft heartbeats by seconds. At their source, messages share a frame.
      await setImmediate();
    }
    stream.end();
  } catch {
    stream.cancel();
  }
}

function decode(message: Message<unknown>, bytes: Buffer): unknown {
  const decoded = message.decode(bytes);
  if (decoded.ok) return decoded.value;
  throw new Error(decoded.error.text);
}
