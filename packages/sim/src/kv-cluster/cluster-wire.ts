// The simulated RPC network of a cluster, with one `Wire` for each server process.

import type { Env } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { CallOptions, Transport } from "@sampan/kv/client";
import { tikvpb } from "@sampan/kv/proto";
import type { RpcConnection } from "@sampan/kv/rpc/client";
import type { Host } from "../faults/outages.ts";
import { Wire, type WireConditions } from "../kv-node/wire.ts";
import type { Network } from "./network.ts";

type Address = string;

interface Request {
  readonly context?: { readonly peer?: { readonly storeId?: bigint } | null } | null;
}

export class ClusterWire {
  readonly #wires = new Map<Address, Wire>();
  readonly #world: SimulatedWorld;
  readonly #network: Network;
  #conditions: WireConditions;

  constructor(world: SimulatedWorld, network: Network, conditions: WireConditions) {
    this.#network = network;
    this.#world = world;
    this.#conditions = conditions;
  }

  to(address: Address): Wire {
    const known = this.#wires.get(address);
    if (known !== undefined) return known;
    const wire = new Wire(this.#world, this.#conditions);
    this.#wires.set(address, wire);
    return wire;
  }

  setConditions(conditions: WireConditions): void {
    this.#conditions = conditions;
    for (const wire of this.#wires.values()) wire.setConditions(conditions);
  }

  /** Returns the transport of a cluster machine. Network outages affect it. */
  transportOf(env: Env, host: Host) {
    const connect = (address: Address): RpcConnection => {
      const [other = ""] = address.split(":");
      const there = this.#network.link(host, other);
      const back = this.#network.link(other, host);
      return this.to(address).connect(env, {
        thereMs: () => there.delayMs,
        backMs: () => back.delayMs,
      });
    };
    return { connect };
  }

  /**
   * Clients reach both sides of a partition, so they would notice a deposed leader that still
   * serves.
   */
  transport(env: Env): Transport {
    return { connect: (address) => this.to(address).connect(env) };
  }

  /**
   * For a client with a single connection: routes each request to the store of the peer in its
   * context.
   */
  connect(env: Env, addresses: ClusterAddresses): RpcConnection {
    return {
      client: (service) => {
        const isOfStores = service.name === tikvpb.Tikv.name;
        // Clients are cached, because each one allocates a function per method.
        const clients = new Map<Address, ReturnType<typeof connect>>();
        const connect = (address: Address) => {
          const client = this.to(address).connect(env).client(service);
          clients.set(address, client);
          return client;
        };
        const methods = Object.keys(service.methods).map((method) => {
          const call = (request: Request, options?: CallOptions) => {
            const store = Number(request.context?.peer?.storeId ?? 0n);
            const address = isOfStores ? addresses.store(store) : addresses.pd();
            const client = clients.get(address) ?? connect(address);
            const send = client[method as keyof typeof client] as (...words: unknown[]) => unknown;
            return send(request, options);
          };
          return [method, call];
        });
        return Object.fromEntries(methods);
      },
      close: () => undefined,
    };
  }
}

export interface ClusterAddresses {
  /** Returns the address of the current PD leader. */
  pd(): Address;
  store(id: number): Address;
}
