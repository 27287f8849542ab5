// The users' client of one repository, by one route. Like a real client, it repeats a request that
// gets no response or a server error.

import type { Clock } from "@sampan/env";
import { computeDigest, type Digest } from "@sampan/oci/model";
import type { Manifest } from "../workloads/artifacts/manifests.ts";
import type { Answer, Asked } from "../workloads/registry-client.ts";
import type { Artifact } from "./images.ts";
import type { SiteName } from "./rules.ts";

/** A way to the project of a site. */
export interface Route {
  readonly name: string;
  /** The site that stores the images. */
  readonly site: SiteName;
  /** True if an agent or a proxy cache is in between. */
  readonly isCached: boolean;
  /** Increases when a proxy cache on the route restarts. */
  cacheBoots(): number;
  /** `path` starts with the repository. Returns null if there is no response. */
  send(method: string, path: string, asked?: Asked): Promise<Answer | null>;
}

const retryMs = 1_000;
/** Together they take longer than any outage. */
const triesMax = 120;

export async function withRetries(
  clock: Clock,
  what: string,
  send: () => Promise<Answer | null>,
): Promise<Answer> {
  for (let tries = 0; tries < triesMax; tries += 1) {
    const answer = await send();
    if (answer !== null && answer.status < 500 && answer.status !== 429) return answer;
    await clock.sleep(retryMs);
  }
  throw new Error(`${what} keeps failing`);
}

export class Client<Way extends Pick<Route, "name" | "send"> = Route> {
  readonly route: Way;
  readonly #clock: Clock;
  readonly #repository: string;

  constructor(clock: Clock, route: Way, repository: string) {
    this.#clock = clock;
    this.route = route;
    this.#repository = repository;
  }

  send(method: string, path: string, asked?: Asked): Promise<Answer> {
    const target = `${this.#repository}/${path}`;
    const what = `${method} ${target} at ${this.route.name}`;
    return withRetries(this.#clock, what, () => this.route.send(method, target, asked));
  }

  /** Starts again if garbage collection takes a part before the last manifest refers to it. */
  async push({ root, children }: Artifact, reference: string): Promise<void> {
    const put = ({ content }: Manifest, at: string) => {
      const asked = { headers: { "content-type": content.mediaType }, body: content.bytes };
      return this.send("PUT", `manifests/${at}`, asked);
    };
    for (let triesLeft = 3; ; triesLeft -= 1) {
      for (const { digest, bytes } of [root, ...children].flatMap(({ blobs }) => blobs)) {
        await this.send("POST", `blobs/uploads/?digest=${digest}`, { body: bytes });
      }
      for (const child of children) await put(child, child.content.digest);
      const { status, body } = await put(root, reference);
      if (status === 201) return;
      if (triesLeft === 0) throw new Error(`${this.route.name} refuses ${reference}: ${body}`);
    }
  }

  /**
   * Downloads a manifest and its blobs. Returns the path that failed, or null. With `HEAD` it only
   * resolves the manifest, which is not a pull.
   */
  async fetch(
    method: "GET" | "HEAD",
    reference: string,
    { content, blobs }: Manifest,
  ): Promise<string | null> {
    const path = `manifests/${reference}`;
    if (!(await this.serves(method, path, content.digest))) return path;
    for (const { digest } of blobs) {
      if (!(await this.serves("GET", `blobs/${digest}`, digest))) return `blobs/${digest}`;
    }
    return null;
  }

  /** Like `fetch`, with every platform. */
  async fetchAll(
    method: "GET" | "HEAD",
    reference: string,
    { root, children }: Artifact,
  ): Promise<string | null> {
    let missing = await this.fetch(method, reference, root);
    for (const child of children) missing ??= await this.fetch(method, child.content.digest, child);
    return missing;
  }

  async serves(method: string, path: string, digest: Digest): Promise<boolean> {
    const { status, header, body } = await this.send(method, path);
    const served = method === "HEAD" ? header("docker-content-digest") : computeDigest(body);
    return status === 200 && served === digest;
  }
}
