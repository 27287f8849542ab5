// Calls services by the tables that servers answer them with.

import {
  type ChannelCredentials,
  type ClientDuplexStream,
  Client as Connection,
  connectivityState,
  credentials,
  Metadata,
  type ServiceError,
} from "@grpc/grpc-js";
import type { Draft, Message } from "../proto/message.ts";
import type { Method, Service } from "../proto/service.ts";
import { drained } from "./drained.ts";
import { plainError } from "./lost-connection.ts";
import { methodsOf } from "./routes.ts";
import { messageBytesMax, type RpcAddress } from "./server.ts";

export interface CallOptions {
  /** Ends the call when it is aborted. Whether the server did what it was asked is not known then. */
  readonly signal?: AbortSignal;
}

/** Fails with the library's ServiceError, whose `code` is gRPC's status. */
export type Caller<Of> =
  Of extends Method<infer Request, infer Response, infer Streams>
    ? Streams extends true
      ? (requests: AsyncIterable<Draft<Request>>, options?: CallOptions) => AsyncIterable<Response>
      : (request: Draft<Request>, options?: CallOptions) => Promise<Response>
    : never;

export type Client<Methods> = { readonly [Name in keyof Methods]: Caller<Methods[Name]> };

export interface RpcConnection {
  client<Methods extends object>(service: Service<Methods>): Client<Methods>;
  /** The server has neither accepted nor refused yet. Absent where there is no network. */
  isConnecting?(): boolean;
  /** Calls under way go on. */
  close(): void;
}

export interface ConnectOptions {
  /** Requests are compressed. */
  readonly gzip?: boolean;
  /** Without it, what is sent can be read on the way. */
  readonly tls?: TlsIdentity;
}

/** Contents of PEM files. */
export interface TlsIdentity {
  /** Whom the server's certificate must come from; the system's authorities when not given. */
  readonly authorities?: Uint8Array;
  /** Who we are, for a server that wants to know (mutual TLS). */
  readonly own?: { readonly certificate: Uint8Array; readonly key: Uint8Array };
}

/** Connects at the first call, and again whenever the connection is lost. */
export function connectRpc(
  { host, port }: RpcAddress,
  options: ConnectOptions = {},
): RpcConnection {
  const connection = new Connection(`${host}:${port}`, credentialsOf(options.tls), {
    "grpc.max_receive_message_length": messageBytesMax,
    "grpc.enable_channelz": 0,
    ...reconnects,
    ...(options.gzip ? { "grpc.default_compression_algorithm": 2 } : {}),
  });
  return {
    client: (service) => clientOf(connection, service),
    isConnecting: () =>
      connection.getChannel().getConnectivityState(false) === connectivityState.CONNECTING,
    close: () => connection.close(),
  };
}

/** A server that starts again should not be waited for much longer than it takes. */
const reconnects = {
  // Else a new connection is given the socket of the one that was just given up.
  "grpc.use_local_subchannel_pool": 1,
  // A machine that is gone says nothing: its calls fail after both.
  "grpc.keepalive_time_ms": 10_000,
  "grpc.keepalive_timeout_ms": 5_000,
  "grpc.initial_reconnect_backoff_ms": 100,
  "grpc.min_reconnect_backoff_ms": 100,
  "grpc.max_reconnect_backoff_ms": 2_000,
};

function credentialsOf(tls: TlsIdentity | undefined): ChannelCredentials {
  if (tls === undefined) return credentials.createInsecure();
  const buffer = (bytes: Uint8Array | undefined) =>
    bytes === undefined ? null : Buffer.from(bytes);
  return credentials.createSsl(
    buffer(tls.authorities),
    buffer(tls.own?.key),
    buffer(tls.own?.certificate),
  );
}

function clientOf<Methods extends object>(
  connection: Connection,
  service: Service<Methods>,
): Client<Methods> {
  const callers = methodsOf(service).map(({ name, path, method }) => {
    const call = method.streams ? callStream : callOne;
    return [name, call(connection, path, method)];
  });
  return Object.fromEntries(callers) as Client<Methods>;
}

type AnyMethod = Method<unknown, unknown>;

function callOne(connection: Connection, path: string, { request, response }: AnyMethod) {
  return (value: object, { signal }: CallOptions = {}): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const cancel = () => call.cancel();
      const call = connection.makeUnaryRequest(
        path,
        (draft: object) => request.encode(draft),
        (bytes) => decode(response, bytes),
        value,
        new Metadata(),
        (error: ServiceError | null, answer?: unknown) => {
          signal?.removeEventListener("abort", cancel);
          if (error === null) resolve(answer);
          else reject(plainError(error));
        },
      );
      if (signal?.aborted) cancel();
      else signal?.addEventListener("abort", cancel);
    });
}

function callStream(connection: Connection, path: string, { request, response }: AnyMethod) {
  return (
    requests: AsyncIterable<object>,
    { signal }: CallOptions = {},
  ): AsyncIterable<unknown> => {
    const stream = connection.makeBidiStreamRequest(
      path,
      (draft: object) => request.encode(draft),
      (bytes) => decode(response, bytes),
    );
    void send(stream, requests);
    return receive(stream, signal);
  };
}

async function* receive(
  stream: ClientDuplexStream<object, unknown>,
  signal: AbortSignal | undefined,
): AsyncIterable<unknown> {
  // Who stops listening cancels the call, which is an event that nobody else hears.
  stream.on("error", () => {});
  const cancel = () => stream.cancel();
  if (signal?.aborted) cancel();
  else signal?.addEventListener("abort", cancel);
  try {
    yield* stream;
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
