// The gRPC server. Requests may be gzip-compressed; responses are not, because grpc-js cannot
// compress them. Keepalive pings are not limited, even on connections without calls.

import { setMaxListeners } from "node:events";
import type { Socket } from "node:net";
import {
  logVerbosity,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type ServerUnaryCall,
  type sendUnaryData,
  setLogVerbosity,
  status,
} from "@grpc/grpc-js";
import type { Env } from "@sampan/env";
import type { Message } from "../proto/codec.ts";
import { drained } from "./drained.ts";
import { CallRefused, statusCodes } from "./handlers.ts";
import { openPort, type PortAddress, type PortOptions, type ServerIdentity } from "./port.ts";
import type { Route } from "./routes.ts";

export { CallRefused } from "./handlers.ts";
export type { PortOptions, ServerIdentity } from "./port.ts";
export { type Route, routes } from "./routes.ts";

/** Clients do not limit what they send. This limit stops a bad length from exhausting memory. */
export const messageBytesMax = 256 * 2 ** 20;

export interface RpcServer {
  /** The bound port, which is the assigned one if 0 was requested. */
  readonly port: number;
  /** Stops accepting calls, waits up to `timeoutMs` for those in flight, then cancels the rest. */
  drain(timeoutMs: number): Promise<void>;
  /** Replaces the certificate for new connections. */
  replaceIdentity(identity: ServerIdentity): void;
}

export type RpcAddress = PortAddress;

/**
 * Starts a server. Methods without a route return UNIMPLEMENTED. Throws an IoError with the code
 * `cannot-listen` and the system's reason if the address cannot be bound.
 */
export async function serveRpc(
  env: Env,
  routes: readonly Route[],
  address: RpcAddress,
  options: PortOptions = {},
): Promise<RpcServer> {
  // Everything that grpc-js logs is also thrown, returned or logged here.
  setLogVerbosity(logVerbosity.NONE);
  const server = new Server({
    "grpc.max_receive_message_length": messageBytesMax,
    "grpc.max_send_message_length": -1,
  });
  for (const route of routes) register(env, server, route);
  const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
  const sockets = new Set<Socket>();
  const calls = (socket: Socket): void => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
    injector.injectConnection(socket);
  };
  const port = await openPort(env.clock, address, { ...options, calls });
  return {
    port: port.port,
    replaceIdentity: (identity) => port.replaceIdentity(identity),
    async drain(timeoutMs) {
      port.close();
      const timer = env.clock.timer(timeoutMs, () => {
        for (const socket of sockets) socket.destroy();
      });
      // On Node 24, the callback runs while calls are still in flight, so wait for the sockets.
      server.tryShutdown(() => {});
      for (const socket of sockets) await new Promise((resolve) => socket.once("close", resolve));
      timer.cancel();
    },
  };
}

/** Passes raw bytes through, because grpc-js would report a malformed message as INTERNAL. */
const asItIs = (bytes: Buffer): Buffer => bytes;

function register(env: Env, server: Server, route: Route): void {
  if (route.streams) {
    const answer = (stream: BytesStream) => void answerStream(env, route, stream);
    server.register(route.path, answer, asItIs, asItIs, "bidi");
  } else {
    const answer = (call: BytesCall, send: sendUnaryData<Buffer>) =>
      void answerOne(route, call).then(
        (response) => send(null, response),
        (error: unknown) => send(statusOf(env, route, error)),
      );
    server.register(route.path, answer, asItIs, asItIs, "unary");
  }
}

type BytesCall = ServerUnaryCall<Buffer, Buffer>;
type BytesStream = ServerDuplexStream<Buffer, Buffer>;
type OneRoute = Extract<Route, { streams: false }>;
type StreamRoute = Extract<Route, { streams: true }>;

async function answerOne(route: OneRoute, call: BytesCall): Promise<Buffer> {
  const caller = new AbortController();
  call.on("cancelled", () => caller.abort());
  const request = decode(route.request, call.request);
  return route.response.encode(await route.answer(request, { signal: caller.signal }));
}

async function answerStream(env: Env, route: StreamRoute, stream: BytesStream): Promise<void> {
  const caller = new AbortController();
  const { signal } = caller;
  // Every request batched in the stream may add a listener.
  setMaxListeners(0, signal);
  stream.on("cancelled", () => caller.abort());
  try {
    for await (const response of route.answer(requestsOf(route, stream), { signal })) {
      if (signal.aborted) return;
      if (!stream.write(route.response.encode(response))) await drained(stream);
    }
    stream.end();
  } catch (error) {
    if (!signal.aborted) stream.emit("error", statusOf(env, route, error));
  }
}

/** The limit of buffered requests. At the limit the stream is paused. */
const heldMax = 16;

// hot path
/**
 * Replaces the stream's own iterator, which costs several promises and a buffer pass per request.
 */
async function* requestsOf(route: StreamRoute, stream: BytesStream): AsyncIterable<unknown> {
  const held: Buffer[] = [];
  let wake = (): void => undefined;
  stream.on("data", (bytes: Buffer) => {
    held.push(bytes);
    if (held.length >= heldMax) stream.pause();
    wake();
  });
  for (const moment of ["end", "close"]) stream.once(moment, () => wake());
  for (;;) {
    const bytes = held.shift();
    if (bytes !== undefined) {
      if (held.length === 0 && stream.isPaused()) stream.resume();
      yield decode(route.request, bytes);
    } else if (stream.readableEnded) return;
    else if (stream.destroyed) throw new Error("the client disconnected");
    else {
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
  }
}

function decode(message: Message<unknown>, bytes: Buffer): unknown {
  const decoded = message.decode(bytes);
  if (decoded.ok) return decoded.value;
  throw new CallRefused("invalid-argument", decoded.error.text);
}

function statusOf(env: Env, { path }: Route, error: unknown) {
  if (error instanceof CallRefused) {
    return { code: statusCodes[error.status], details: error.message };
  }
  env.log.error("gRPC call failed", { path, error });
  return { code: status.INTERNAL, details: "internal server error; see the server's log" };
}
