// Faults that the checker must catch, for `--without`. Each alters the requests of a process, so that
// they have the effect that the product's own once had. The product has no switch for them.

import type { Clock } from "@sampan/env";
import { pulledAgoHeader, pushTimeHeader, tagVersionHeader } from "@sampan/oci/model";
import type { HttpClient, HttpRequest, HttpResponse } from "@sampan/oci/remote";
import { nodeNames } from "./swarm.ts";

export interface PlantedFault {
  readonly effect: string;
  /** The processes whose requests it alters. */
  readonly senders: readonly string[];
  send(request: HttpRequest, network: HttpClient, clock: Clock): Promise<HttpResponse>;
}

export const plantedFaults: Readonly<Record<string, PlantedFault>> = {
  "agent-pulls": {
    effect: "a site does not count the pulls that agents serve",
    senders: nodeNames,
    send: dropPullReport,
  },
  "proxy-pulls": {
    effect: "a site does not count the pulls that a proxy cache serves",
    senders: ["production"],
    send: dropPullReport,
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
};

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
