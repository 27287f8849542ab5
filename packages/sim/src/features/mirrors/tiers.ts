// Two tiers of mirrors in front of two upstream hosts, and a swarm in front of them.
//
//   docker.io ◄──┐
//                ├── central ◄── edge ◄── supernode ◄── agents
//   quay.io   ◄──┘

import { assert, type Env } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import type { HttpClient, HttpRequest, HttpResponse } from "@sampan/oci/remote";
import type { Faults } from "../../faults/faults.ts";
import { planFaults } from "../../faults/plan.ts";
import { Network, responseOf } from "../../replication/network.ts";
import { Site } from "../../replication/site.ts";
import type { Image } from "../images.ts";
import type { PlantedFault } from "../planted.ts";
import { Swarm } from "../swarm.ts";
import { storeSettings } from "../topology.ts";

export const tierNames = ["central", "edge"] as const;
export type TierName = (typeof tierNames)[number];

export const hosts = ["docker.io", "quay.io"] as const;
export type Host = (typeof hosts)[number];

export const tag = "v1";

export interface TiersParts {
  /** The store of a new registry. */
  readonly installed: MemoryEngine;
  readonly faults: Faults;
  readonly planted: PlantedFault | null;
  problem(text: string): void;
}

export class Tiers {
  readonly sites: Readonly<Record<TierName, Site>>;
  readonly swarm: Swarm;
  /** The image of each repository of the upstreams, by `HOST/NAME`. */
  readonly published = new Map<string, Image>();
  /** The repositories that the upstreams have received requests for. */
  readonly requested = new Set<string>();
  readonly #env: Env;
  readonly #faults: Faults;
  readonly #network: Network;

  constructor(world: SimulatedWorld, { installed, faults, planted, problem }: TiersParts) {
    this.#env = world.env;
    this.#faults = faults;
    this.#network = new Network(world.env, async () => {});
    const networkOf = (env: Env, from: string): HttpClient => ({
      send: async (request) => {
        if (hosts.some((host) => host === request.url.host)) return this.#answer(request);
        const network = this.#network.client(env, from, Object.values(this.sites));
        if (!planted?.send || !planted.senders?.includes(from)) return network.send(request);
        return planted.send(request, network, env.clock, from);
      },
      close: () => {},
    });
    const createSite = (name: TierName) => {
      const parts = { name, installed, policies: 0, losesQueue: false, storeSettings };
      const network = (env: Env) => networkOf(env, name);
      const alterStore = planted?.alterMirrorStore;
      return new Site(world, { ...parts, alterStore, network, faults, problem });
    };
    this.sites = { central: createSite("central"), edge: createSite("edge") };
    const upstreams = hosts.map((registry) => ({ registry, host: "edge", prefix: "" }));
    this.swarm = new Swarm(world, networkOf, { name: "edge-", plainHttp: ["edge"], upstreams });
  }

  start(): void {
    for (const { machine } of Object.values(this.sites)) machine.start();
    this.swarm.start();
  }

  planFaults(durationMs: number): void {
    const { random } = this.#env;
    for (const { machine } of Object.values(this.sites)) {
      if (random.int(2) === 0) continue;
      for (const planned of planFaults(random, durationMs)) {
        if (planned.fault.type !== "clock-jump") machine.apply(planned);
      }
    }
    if (random.int(2) === 0) this.#network.planOutages(this.#faults, tierNames, durationMs);
  }

  #answer({ method, url }: HttpRequest): HttpResponse {
    const [, name, kind, last] = /^\/v2\/(.+)\/(\w+)\/([^/]+)$/.exec(url.pathname) ?? [];
    const respond = (status: number, bytes: Uint8Array, headers: Record<string, string> = {}) => {
      const all: Record<string, string> = { ...headers, "content-length": `${bytes.length}` };
      const body = Buffer.from(method === "HEAD" ? [] : bytes);
      return responseOf({ status, header: (key) => all[key] ?? null, body });
    };
    assert(!url.searchParams.has("ns"), "a request to the host itself needs no namespace");
    if (name !== undefined) this.requested.add(name);
    const image = this.published.get(`${url.host}/${name}`);
    if (image === undefined) return respond(name === undefined ? 200 : 404, Buffer.from("{}"));
    if (kind === "tags") return respond(200, Buffer.from(JSON.stringify({ tags: [tag] })));
    const wanted = last === tag ? image.digest : last;
    const found = [image.root, ...image.children]
      .flatMap(({ content, blobs }) => (kind === "blobs" ? blobs : [content]))
      .find(({ digest }) => digest === wanted);
    if (found === undefined) return respond(404, Buffer.from("{}"));
    const { bytes, digest, mediaType } = found;
    return respond(200, bytes, { "content-type": mediaType, "docker-content-digest": digest });
  }
}
