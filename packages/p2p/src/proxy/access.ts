// Decides who may use the proxy, and which addresses each client may reach through it.

import { BlockList, isIP, type Socket } from "node:net";
import os from "node:os";
import type { Env } from "@sampan/env";
import { createHttpClient, type HttpClient } from "@sampan/oci/remote";
import { isForbiddenAddress } from "../source/forbidden-addresses.ts";

export const connectionsMax = 1_024;
/** A connection without traffic for this long is closed. It allows for long polling. */
export const idleMs = 600_000;

export interface AccessOptions {
  /** The networks that may use the proxy, besides this machine's loopback addresses. */
  readonly clients: readonly {
    readonly address: string;
    readonly bits: number;
    readonly family: "ipv4" | "ipv6";
  }[];
  readonly certsDir: string | null;
  /** Decides which IP addresses may be contacted. The default refuses cloud metadata addresses. */
  readonly mayReach?: (address: string) => boolean;
}

export interface Outbound {
  /** True if the client is on this machine. */
  readonly isLocal: boolean;
  readonly mayReach: (address: string) => boolean;
  /** Applies `mayReach`. */
  readonly http: HttpClient;
}

export interface Access {
  /** Returns null for a client that may not use the proxy. */
  outboundFor(client: Socket): Outbound | null;
  close(): void;
}

const thisMachine = new BlockList();
thisMachine.addSubnet("127.0.0.0", 8, "ipv4");
thisMachine.addSubnet("0.0.0.0", 8, "ipv4");
thisMachine.addSubnet("::", 127, "ipv6");

function contains(list: BlockList, address: string): boolean {
  return isIP(address) !== 0 && list.check(address, isIP(address) === 6 ? "ipv6" : "ipv4");
}

/** The interfaces are listed each time, because their addresses can change. */
function isOwnAddress(target: string): boolean {
  const own = new BlockList();
  for (const { address } of Object.values(os.networkInterfaces()).flatMap((each) => each ?? [])) {
    own.addAddress(address, isIP(address) === 6 ? "ipv6" : "ipv4");
  }
  return contains(thisMachine, target) || contains(own, target);
}

export function createAccess(env: Env, options: AccessOptions): Access {
  const clients = new BlockList();
  for (const { address, bits, family } of options.clients) clients.addSubnet(address, bits, family);
  const outbound = (isLocal: boolean, mayReach: Outbound["mayReach"]): Outbound => {
    const certs = options.certsDir === null ? {} : { certsDirs: [options.certsDir] };
    const limits = { stallMs: idleMs, connectionsMax };
    const http = createHttpClient(env, { ...limits, lenient: true, mayReach, ...certs });
    return { isLocal, mayReach, http };
  };
  const local = outbound(true, options.mayReach ?? ((address) => !isForbiddenAddress(address)));
  // The admin port and the agent's file route trust connections that come from this machine.
  const remote = outbound(false, (address) => local.mayReach(address) && !isOwnAddress(address));
  return {
    outboundFor: ({ remoteAddress = "" }) => {
      if (contains(thisMachine, remoteAddress)) return local;
      return contains(clients, remoteAddress) ? remote : null;
    },
    close: () => {
      local.http.close();
      remote.http.close();
    },
  };
}
