// Faults that the checker must catch, for `--without`. Each alters the requests of a process, or what
// it reads from its store. The product has no switch for them.

import type { Clock } from "@sampan/env";
import type { Entry, Store, Transaction } from "@sampan/kv/txn";
import {
  cacheHeader,
  mediaTypes,
  pulledAgoHeader,
  pushTimeHeader,
  tagVersionHeader,
} from "@sampan/oci/model";
import type { HttpClient, HttpRequest, HttpResponse } from "@sampan/oci/remote";
import { mirrorFaults } from "./mirrors/planted.ts";
import { nodeNames } from "./swarm.ts";
import { loseRestoresOverQuota } from "./undo/lost-restores.ts";

export interface PlantedFault {
  readonly effect: string;
  /** The processes whose requests it alters. */
  readonly senders?: readonly string[];
  send?(
    request: HttpRequest,
    network: HttpClient,
    clock: Clock,
    sender: string,
  ): Promise<HttpResponse>;
  readonly alterStore?: (store: Store) => Store;
  /** Like `alterStore`, for the registries that are mirrors. */
  readonly alterMirrorStore?: (store: Store) => Store;
}

const runtimeHeaders = {
  "user-agent": "containerd/2.0",
  accept: [mediaTypes.ociIndex, mediaTypes.ociManifest].join(", "),
};

export const plantedFaults: Readonly<Record<string, PlantedFault>> = {
  ...mirrorFaults,
  "agent-pulls": {
    effect: "a site does not count the pulls that agents serve",
    ...withoutReportsOf(nodeNames),
  },
  "proxy-pulls": {
    effect: "a site does not count the pulls that a proxy cache serves",
    ...withoutReportsOf(["production"]),
  },
  "push-order": {
    effect: "a copy gets the time of its arrival",
    senders: ["build"],
    send(request, network, clock) {
      if (request.method !== "PUT") return network.send(request);
      const headers = { ...request.headers, [pushTimeHeader]: `${clock.now()}` };
      return network.send({ ...request, headers });
    },
  },
  signatures: {
    effect: "a replicated deletion removes the cosign signature of an image that stays",
    senders: ["build"],
    async send(request, network) {
      if (isDeletionByDigest(request)) {
        const url = new URL(request.url.href.replace(/sha256:(\w+)$/, "sha256-$1.sig"));
        await network.send({ ...withoutHeader(request, tagVersionHeader), url });
      }
      return await network.send(request);
    },
  },
  "local-tags": {
    effect: "a replicated deletion removes the tags that were added at the destination",
    senders: ["build"],
    send: (request, network) =>
      network.send(
        isDeletionByDigest(request) ? withoutHeader(request, tagVersionHeader) : request,
      ),
  },
  "restore-quota": {
    effect: "a restore to a time deletes the newer images although the quota refused the old ones",
    alterStore: loseRestoresOverQuota,
  },
  "bin-holds": {
    effect: "garbage collection ignores the recycle bin",
    alterStore: (store) => ({
      transact: (body) => store.transact((transaction) => body(withoutHolds(transaction))),
      snapshot: (at) => store.snapshot(at),
      outlive: () => store.outlive(),
      close: () => store.close(),
    }),
  },
};

/** Garbage collection scans the references to a blob. Those of the bin come from `~PROJECT/ENTRY`. */
function withoutHolds(transaction: Transaction): Transaction {
  const isVisible = ({ key }: Entry) =>
    !/^Sf.*~\d+\/[0-9a-f]{8}/s.test(Buffer.from(key).toString("latin1"));
  return {
    get startTs() {
      return transaction.startTs;
    },
    get: (key) => transaction.get(key),
    getMany: (keys) => transaction.getMany(keys),
    scan: async (range, options) => (await transaction.scan(range, options)).filter(isVisible),
    put: (key, value) => transaction.put(key, value),
    delete: (key) => transaction.delete(key),
    lock: (keys, options) => transaction.lock(keys, options),
  };
}

/**
 * A registry keeps what a silent cache may still serve, which would hide the fault for a week. So it must
 * also know of no cache: the others report each pull as the HEAD of a container runtime.
 */
function withoutReportsOf(caches: readonly string[]): Pick<PlantedFault, "senders" | "send"> {
  return {
    senders: [...nodeNames, "production"],
    send(request, network, _clock, sender) {
      const isCounted = !caches.includes(sender) && pulledAgoHeader in request.headers;
      const { headers } = withoutHeader(request, cacheHeader);
      const disguise = isCounted ? runtimeHeaders : { "user-agent": "client" };
      return dropPullReport({ ...request, headers: { ...headers, ...disguise } }, network);
    },
  };
}

/** The response still confirms the report, or the cache would fall back to a GET. */
async function dropPullReport(request: HttpRequest, network: HttpClient): Promise<HttpResponse> {
  const response = await network.send(withoutHeader(request, pulledAgoHeader));
  const header = (name: string) =>
    name === pulledAgoHeader ? (request.headers[name] ?? null) : response.header(name);
  return { ...response, header };
}

function isDeletionByDigest({ method, url }: HttpRequest): boolean {
  return method === "DELETE" && url.pathname.includes("/manifests/sha256:");
}

function withoutHeader(request: HttpRequest, name: string): HttpRequest {
  const { [name]: _, ...headers } = request.headers;
  return { ...request, headers };
}
