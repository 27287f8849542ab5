// Loopback servers that refuse, reset or stall at each step of an HTTP exchange. A client must report
// a failure for each. The test runner fails a test that leaves an uncaught error or never ends.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";

export interface Fault {
  readonly name: string;
  /** How much of a successful response arrives before the fault. */
  readonly delivers: "nothing" | "headers" | "response";
  /** `https` makes the fault happen in the TLS handshake. */
  readonly scheme: "http" | "https";
  /** Handles the first bytes of a connection. If null, nothing listens on the port. */
  readonly handle: ((socket: Socket) => void) | null;
}

const head = (status: number, ...lines: string[]): string =>
  [`HTTP/1.1 ${status} Test`, "content-type: application/json", ...lines, "", ""].join("\r\n");

const steps: readonly (readonly [name: string, Fault["delivers"], sent: string])[] = [
  ["during the request", "nothing", ""],
  ["after 100 Continue", "nothing", "HTTP/1.1 100 Continue\r\n\r\n"],
  ["after an upgrade", "nothing", head(101, "connection: upgrade", "upgrade: other")],
  ["in the headers", "nothing", "HTTP/1.1 200 OK\r\ncontent-le"],
  ["after bytes that are not HTTP", "nothing", "\x00\x01 no\r\n\r\n"],
  ["after a refusal", "nothing", `${head(403, "content-length: 2")}{}`],
  ["in the body of a refusal", "nothing", `${head(403, "content-length: 100")}{`],
  ["in the body of a redirect", "nothing", head(307, "location: /moved", "content-length: 9")],
  ["in the body", "headers", `${head(200, "content-length: 100")}{`],
  ["in a chunk", "headers", `${head(200, "transfer-encoding: chunked")}9\r\n{`],
  ["after an invalid chunk", "headers", `${head(200, "transfer-encoding: chunked")}no\r\n`],
  ["after the response", "response", `${head(200, "content-length: 2")}{}`],
  ["after surplus bytes", "response", `${head(200, "content-length: 2")}{}surplus`],
];

const endings: Readonly<Record<string, (socket: Socket) => void>> = {
  closes: (socket) => socket.end(),
  resets: (socket) => socket.resetAndDestroy(),
  stalls: (socket) => socket.pause(),
};

export const faults: readonly Fault[] = [
  { name: "refuses the connection", delivers: "nothing", scheme: "http", handle: null },
  ...Object.entries(endings).flatMap(([ending, end]): Fault[] => [
    { name: `${ending} in the TLS handshake`, delivers: "nothing", scheme: "https", handle: end },
    ...steps.map(
      ([step, delivers, sent]): Fault => ({
        name: `${ending} ${step}`,
        delivers,
        scheme: "http",
        handle: (socket) => socket.write(sent, () => setImmediate(end, socket)),
      }),
    ),
  ]),
];

/** Calls `use` with the URL of a server that has the fault, and then stops the server. */
export async function withFaultyServer<Value>(
  { scheme, handle }: Pick<Fault, "scheme" | "handle">,
  use: (url: string) => Promise<Value>,
): Promise<Value> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on("error", () => {}).once("data", () => handle?.(socket));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  if (handle === null) await once(server.close(), "close");
  try {
    return await use(`${scheme}://127.0.0.1:${port}`);
  } finally {
    for (const socket of sockets) socket.destroy();
    server.close();
  }
}

/**
 * Runs `succeeds` against every fault. It must return false unless the fault comes after what the
 * client `needs`, and may throw only an instance of `throws`.
 */
export async function checkFaults(
  { needs, throws }: FaultExpectation,
  succeeds: (url: string) => Promise<boolean>,
): Promise<void> {
  const check = async (fault: Fault): Promise<void> => {
    const isSuccess = await withFaultyServer(fault, succeeds).catch((error: unknown) => {
      if (throws?.some((type) => error instanceof type)) return false;
      throw new Error(`unexpected error from a server that ${fault.name}`, { cause: error });
    });
    if (fault.delivers === "response" || fault.delivers === needs) return;
    assert.equal(isSuccess, false, `success with a server that ${fault.name}`);
  };
  // The port of the refusing server is free, so no other server may start while it is in use.
  for (const fault of faults.filter(({ handle }) => handle === null)) await check(fault);
  await Promise.all(faults.filter(({ handle }) => handle !== null).map(check));
}

export interface FaultExpectation {
  readonly needs: "headers" | "response";
  readonly throws?: readonly (abstract new (...args: never[]) => Error)[];
}

interface Waits {
  timer(ms: number, fire: () => void): unknown;
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}

const hurriedTimeoutMs = 200;

/** Returns an Env whose timeouts are short and whose pauses between retries are skipped. */
export function hurried<Env extends { readonly clock: Waits }>(env: Env): Env {
  const { clock } = env;
  const waits: Waits = {
    timer: (ms, fire) => clock.timer(Math.min(ms, hurriedTimeoutMs), fire),
    sleep: (_, signal) => clock.sleep(0, signal),
  };
  return { ...env, clock: { ...clock, ...waits } };
}
