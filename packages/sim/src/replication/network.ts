// The network between the sites. The production OCI client sends its requests through it. A request can
// be lost, lose its response, or arrive long after its sender has given up.

import { assert, type Env, IoError, ok } from "@sampan/env";
import {
  createRemote,
  type HttpClient,
  type HttpRequest,
  type HttpResponse,
} from "@sampan/oci/remote";
import type { Connect } from "@sampan/registry/replication/testing";
import type { Faults } from "../faults/faults.ts";
import { type Block, planOutages } from "../faults/outages.ts";
import type { Answer } from "../workloads/registry-client.ts";
import type { Site } from "./site.ts";

const latencyMsMax = 60;
/** The sender's timeout for a request that a clogged link holds. */
const stallMs = 3_000;
/** The planned outages are sized for Raft's timeouts, and replication's backoff is much longer. */
const outageStretch = 4;

export class Network {
  /** The number of requests that replication has sent. */
  requests = 0;
  /** While it is set, every request is lost. */
  isCut = false;
  readonly #env: Env;
  readonly #onWrite: (site: Site) => Promise<void>;
  readonly #blocks = new Map<Block, { readonly untilMs: number }>();
  #isCalm = false;

  /** `onWrite` runs after a site has handled a replicated write of a manifest or tag. */
  constructor(env: Env, onWrite: (site: Site) => Promise<void>) {
    this.#env = env;
    this.#onWrite = onWrite;
  }

  planOutages(faults: Faults, hosts: readonly string[], durationMs: number): void {
    const { clock, random } = this.#env;
    for (const { type, atMs, hosts: few, blocks } of planOutages(random, hosts, durationMs)) {
      faults.schedule(this.#env, { type, atMs, of: few.join(", ") }, () => {
        for (const block of blocks)
          clock.timer(block.atMs * outageStretch, () => this.#block(block));
      });
    }
  }

  calm(): void {
    this.#isCalm = true;
    this.#blocks.clear();
  }

  /** Returns a client that sends each request to the site that its host names. */
  client(env: Env, from: string, sites: readonly Site[]): HttpClient {
    return {
      send: (request) => {
        const site = sites.find(({ name }) => name === request.url.hostname);
        assert(site !== undefined, "each host is a site");
        return this.#send(env, from, site, request);
      },
      close: () => {},
    };
  }

  /** Registry ID N is the Nth of `peers`. `env` is that of the sender's process. */
  connect(env: Env, from: string, peers: readonly Site[]): Connect {
    return async (id) => {
      const peer = peers[id - 1];
      assert(peer !== undefined, "each policy has a peer");
      const http = this.client(env, from, peers);
      // The name appears only in messages: `http` replaces every socket.
      const registry = new URL(`http://${peer.name}`);
      const options = { registry, stallMs, connectionsMax: 0 };
      const remote = createRemote(env, { credentials: null, http }, options);
      const unused = () => Promise.reject(new Error("a push policy does not list its target"));
      return ok({
        registry: { id, name: peer.name, type: "docker-registry", url: registry.origin },
        repository: (name) => remote.repository(name),
        listRepositories: unused,
        listArtifacts: unused,
        readPullTimes: async () => ok(null),
        prepareRepository: async () => ok(null),
        deleteTag: async (name, tag, signal) => {
          const deleted = await remote
            .repository(name)
            .deleteManifest({ type: "tag", tag }, signal);
          return !deleted.ok && deleted.error.code === "not-found" ? ok(null) : deleted;
        },
        close: () => {},
      });
    };
  }

  #block(block: Block): void {
    if (this.#isCalm) return;
    const { clock } = this.#env;
    const forMs = block.forMs * outageStretch;
    this.#blocks.set(block, { untilMs: clock.monotonic() + forMs });
    clock.timer(forMs, () => this.#blocks.delete(block));
  }

  /** Returns how long a message is held, or null if it is lost. */
  #delayMs(from: string, to: string): number | null {
    const { clock, random } = this.#env;
    if (this.isCut) return null;
    let heldMs = 0;
    for (const [{ directions, drops }, { untilMs }] of this.#blocks) {
      if (!directions.some((each) => each[0] === from && each[1] === to)) continue;
      if (drops) return null;
      // Held requests arrive in any order, and after some that were sent later.
      heldMs = Math.max(heldMs, untilMs - clock.monotonic() + random.int(stallMs));
    }
    return heldMs + random.int(latencyMsMax);
  }

  async #send(env: Env, from: string, to: Site, request: HttpRequest): Promise<HttpResponse> {
    this.requests += 1;
    const parts: Uint8Array[] = [];
    for await (const part of request.body?.open() ?? []) parts.push(Buffer.from(part));
    const body = Buffer.concat(parts);
    const thereMs = this.#delayMs(from, to.name);
    // The sender's clock stops when it crashes, so that it never sees a response.
    const wait = (ms: number) => env.clock.sleep(ms, request.signal);
    if (thereMs === null || thereMs > stallMs) {
      if (thereMs !== null)
        this.#env.clock.timer(thereMs, () => void this.#deliver(to, request, body));
      await wait(stallMs);
      throw new IoError("stalled", `${to.name} does not respond`);
    }
    await wait(thereMs);
    const answer = await this.#deliver(to, request, body);
    const backMs = this.#delayMs(to.name, from);
    await wait(backMs ?? stallMs);
    if (answer === null) throw new IoError("unreachable", `${to.name} is down`);
    if (backMs === null) throw new IoError("interrupted", `the connection to ${to.name} broke`);
    return responseOf(answer);
  }

  async #deliver(to: Site, request: HttpRequest, body: Uint8Array): Promise<Answer | null> {
    const { method, url, headers } = request;
    const answer = await to.request(method, url.pathname + url.search, { headers, body });
    const { pathname: path } = url;
    const version = headers["sampan-tag-version"] ?? "";
    this.#env.log.info("replicated", {
      to: to.name,
      method,
      path,
      version,
      status: answer?.status ?? 0,
    });
    const isWrite = method === "PUT" || method === "DELETE";
    if (isWrite && path.includes("/manifests/")) await this.#onWrite(to);
    return answer;
  }
}

export function responseOf({ status, header, body }: Answer): HttpResponse {
  return {
    status,
    header,
    async *stream() {
      yield body;
    },
    bytes: async () => body,
    discard: () => {},
  };
}
