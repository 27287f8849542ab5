// The ports that clients connect to: the mirror and the proxy. A runtime whose connection is refused
// goes to the registry, which may be down. So a port may listen before the agent can serve, and
// outlive it: systemd holds the socket, or the next agent has been passed it (handover.ts).

import { once } from "node:events";
import type { Server } from "node:http";
import { type AddressInfo, createServer, type Server as NetServer, type Socket } from "node:net";
import { type Env, err, errorMessage, ok, type Result, type Timer } from "@sampan/env";
import { type Address, formatAddress, isLoopback } from "../../config/config.ts";
import {
  backlog,
  type Listener,
  type ListenOptions,
  listen,
  listenOn,
} from "../../http/listener.ts";
import { handleOf, type SocketHandle } from "./pass-sockets.ts";

/** After this long, a starting agent closes its connections, so that runtimes use the registry. */
const holdMs = 15_000;
/** Further connections of a port are closed while the agent starts. */
const heldMax = 1_024;
/** The time for the last requests, once new connections wait for the next agent. */
const lastDrainMs = 1_000;
const idleCheckMs = 20;

export interface ClientPortsOptions {
  readonly drainTimeoutMs: number;
}

/** A socket that listens before its HTTP server exists. */
interface EarlySocket {
  readonly socket: NetServer;
  readonly bound: Address;
  /** Null once the wait has expired. */
  held: Socket[] | null;
  readonly timer: Timer;
}

/** Returns the descriptors that systemd has passed; see sd_listen_fds(3). */
export function passedDescriptors(
  variables: Readonly<Record<string, string | undefined>>,
  { pid, ppid }: { readonly pid: number; readonly ppid: number },
): number[] {
  const { LISTEN_PID: addressee, LISTEN_FDS: count = "" } = variables;
  // The supervisor that runs as pid 1 of a container passes its descriptors on.
  const isOurs = addressee === String(pid) || (addressee === "1" && ppid === 1);
  if (!isOurs || !/^\d{1,2}$/.test(count)) return [];
  return Array.from({ length: Number(count) }, (_, index) => 3 + index);
}

export class ClientPorts {
  readonly #env: Env;
  readonly #options: ClientPortsOptions;
  readonly #early = new Set<EarlySocket>();
  readonly #listeners: Listener[] = [];
  readonly #servers: Server[] = [];
  /** The addresses of passed sockets that the agent does not serve. */
  readonly #unwanted: Address[] = [];
  #hasPassedSocket = false;
  #drainMs: number;

  constructor(env: Env, options: ClientPortsOptions) {
    this.#env = env;
    this.#options = options;
    this.#drainMs = options.drainTimeoutMs;
  }

  /** True if systemd holds this port, on any address. */
  isPassed({ port }: Address): boolean {
    return [...this.#early].some(({ bound }) => bound.port === port);
  }

  /** True if systemd keeps a port open after this process has exited. */
  get hasPassedSocket(): boolean {
    return this.#hasPassedSocket;
  }

  /** Takes the sockets that systemd has passed. The error is one line for the operator. */
  async adopt(
    descriptors: readonly number[],
    wanted: readonly Address[],
  ): Promise<Result<null, string>> {
    for (const fd of descriptors) {
      const early = await this.#listenEarly({ fd }).catch(errorMessage);
      if (typeof early === "string") {
        return err(
          `cannot use the socket that systemd passed: ${early}; give ListenStream a TCP address`,
        );
      }
      if (wanted.some((address) => serves(early.bound, address))) {
        this.#hasPassedSocket = true;
        continue;
      }
      // systemd keeps this socket open, so its clients would wait forever if nobody accepted them.
      turnAway(early);
      this.#unwanted.push(early.bound);
      this.#env.log.warn(
        "systemd passed a socket that is neither --listen nor --proxy-listen; " +
          "correct ListenStream in sampan-agent.socket, or disable that unit",
        { address: formatAddress(early.bound) },
      );
    }
    return ok(null);
  }

  /** Takes the sockets of the previous agent that have a wanted address, and closes the others. */
  async inherit(handles: readonly SocketHandle[], wanted: readonly Address[]): Promise<void> {
    for (const handle of handles) {
      const early = await this.#listenEarly(handle);
      const isNeeded = (address: Address): boolean => this.#earlyFor(address) === early;
      if (wanted.some(isNeeded)) continue;
      this.#early.delete(early);
      turnAway(early);
      early.socket.close();
    }
  }

  /** Returns the descriptors of the sockets that are being served. */
  descriptors(): readonly number[] {
    return this.#servers.filter(({ listening }) => listening).map((server) => handleOf(server).fd);
  }

  /** Serves a port, and the connections that have waited for it. Returns its actual address. */
  async serve(server: Server, options: ListenOptions): Promise<Result<Address, string>> {
    this.#servers.push(server);
    const early = this.#earlyFor(options.address);
    if (early === undefined) {
      const listener = await listen(this.#env, server, options);
      if (!listener.ok) return err(this.#explainOverlap(options) ?? listener.error);
      this.#listeners.push(listener.value);
      return ok(listener.value.address);
    }
    this.#early.delete(early);
    early.timer.cancel();
    this.#listeners.push({
      address: options.address,
      ...listenOn(this.#env, server, early.socket),
    });
    // Node applies its timeouts only to connections that arrive after this event.
    await once(server, "listening");
    for (const socket of early.held ?? []) {
      server.emit("connection", socket);
      socket.resume();
    }
    return ok(options.address);
  }

  /**
   * Keeps accepting connections until no request is in flight, or the drain timeout is nearly over.
   * The next agent cannot start before then, so they would only wait for it.
   */
  async serveUntilIdle(): Promise<void> {
    const { clock } = this.#env;
    this.#drainMs = Math.min(this.#options.drainTimeoutMs, lastDrainMs);
    const end = clock.monotonic() + this.#options.drainTimeoutMs - this.#drainMs;
    while (clock.monotonic() < end && this.#listeners.some((listener) => listener.isBusy())) {
      await clock.sleep(idleCheckMs);
    }
  }

  /** Closes every port, and waits for the requests in flight. Idempotent. */
  async close(): Promise<void> {
    for (const early of this.#early) {
      turnAway(early);
      early.socket.close();
    }
    this.#early.clear();
    await Promise.all(this.#listeners.splice(0).map((listener) => listener.drain(this.#drainMs)));
  }

  /** Returns null unless systemd holds the same port on another address. */
  #explainOverlap({ address, flag }: ListenOptions): string | null {
    const other = this.#unwanted.find(({ port }) => port === address.port);
    if (other === undefined) return null;
    const { host, port } = address;
    return (
      `cannot listen on ${formatAddress(address)} (${flag}), because sampan-agent.socket holds ` +
      `${formatAddress(other)}; run \`systemctl disable --now sampan-agent.socket\`, or replace its ` +
      `address with ListenStream=${host === "" ? port : formatAddress(address)}`
    );
  }

  #earlyFor(address: Address): EarlySocket | undefined {
    return [...this.#early].find(({ bound }) => serves(bound, address));
  }

  async #listenEarly(where: { readonly fd: number }): Promise<EarlySocket> {
    const socket = createServer({ allowHalfOpen: true, noDelay: true, pauseOnConnect: true });
    // For a descriptor, Node reads the backlog only from the second argument.
    await once(socket.listen(where, backlog), "listening");
    const { address = "", port = -1 } = (socket.address() ?? {}) as Partial<AddressInfo>;
    const timer = this.#env.clock.timer(holdMs, () => {
      this.#env.log.warn("the agent is slow to start; closing connections until it has", { port });
      turnAway(early);
    });
    const early: EarlySocket = { socket, bound: { host: address, port }, held: [], timer };
    socket.on("error", () => undefined);
    socket.on("connection", (connection) => {
      connection.on("error", () => undefined);
      if (early.held !== null && early.held.length < heldMax) early.held.push(connection);
      else connection.destroy();
    });
    this.#early.add(early);
    return early;
  }
}

function turnAway(early: EarlySocket): void {
  early.timer.cancel();
  for (const connection of early.held ?? []) connection.destroy();
  early.held = null;
}

function serves(bound: Address, { host, port }: Address): boolean {
  const isAny = (name: string): boolean => ["", "::", "0.0.0.0"].includes(name);
  if (port !== bound.port) return false;
  if (host === "localhost") return isLoopback(bound.host);
  return host === bound.host || (isAny(host) && isAny(bound.host));
}
