// Pushes and pulls as a CI job does, with a robot account, through a round-robin load balancer.

import { randomBytes, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { digestOf, manifestType } from "../push.ts";
import { type Answer, type Client, createClient, eachAtOnce, type Sent } from "../requests.ts";
import { type Site, withoutDelays } from "./site.ts";

const blobBytes = 2_048;
const baseLayer = randomBytes(blobBytes);
const connectionsMax = 256;
/** Far more than the benchmark pushes. */
const quotaBytes = 100 * 2 ** 30;
const busyStatuses = [429, 503];
const attemptsMax = 10;
const octets = { "Content-Type": "application/octet-stream" };

type Headers = Readonly<Record<string, string>>;

export interface Image {
  /** The config and the layers, without the base layer. */
  readonly blobs: readonly Buffer[];
  readonly manifest: Buffer;
}

export interface Project {
  /** Each has the base layer. */
  readonly repositories: readonly string[];
  /** The `Authorization` header of a robot account. */
  readonly login: string;
}

/** Returns an image that shares only the base layer with others. */
export function newImage(layersCount = 1): Image {
  const layers = Array.from({ length: layersCount }, () => randomBytes(blobBytes));
  const rootfs = { type: "layers", diff_ids: [baseLayer, ...layers].map(digestOf) };
  const config = Buffer.from(
    JSON.stringify({ architecture: "amd64", os: "linux", rootfs }).padEnd(blobBytes),
  );
  const describe = (type: string, bytes: Buffer) => {
    const mediaType = `application/vnd.oci.image.${type}`;
    return { mediaType, digest: digestOf(bytes), size: bytes.length };
  };
  const manifest = {
    schemaVersion: 2,
    mediaType: manifestType,
    config: describe("config.v1+json", config),
    layers: [baseLayer, ...layers].map((layer) => describe("layer.v1.tar", layer)),
  };
  return { blobs: [...layers, config], manifest: Buffer.from(JSON.stringify(manifest)) };
}

/** The connections to the registries of a site. */
export class Balancer {
  readonly site: Site;
  readonly clients: readonly Client[];
  /** Responses that asked the client to try again later. */
  busyCount = 0;
  #sessionsCount = 0;

  constructor(site: Site) {
    this.site = site;
    this.clients = site.urls.map((url) => createClient(url, connectionsMax));
  }

  /** Sessions get the registries in turn. If `hops` is set, so do the requests of this session. */
  session(project: Project, index = 0, { hops = false } = {}): Session {
    const repository = project.repositories[index % project.repositories.length] ?? "";
    let turn = this.#sessionsCount++;
    return new Session(repository, project.login, (method, path, sent) =>
      this.#send(hops ? turn++ : turn, method, path, sent),
    );
  }

  /** Calls the management API as admin, and returns the body of the response. */
  async api(method: string, path: string, json?: object): Promise<string> {
    const headers = {
      Authorization: basic("admin", this.site.password),
      "Content-Type": "application/json",
    };
    const body = Buffer.from(json === undefined ? "" : JSON.stringify(json));
    return (await this.#send(0, method, `/api/v2.0/${path}`, { headers, body })).body.toString();
  }

  async createProject(options: { hasQuota: boolean; repositories: number }): Promise<Project> {
    const name = `bench-${randomUUID().slice(0, 8)}`;
    const access = ["pull", "push", "delete"].map((action) => ({ resource: "repository", action }));
    const permissions = [{ kind: "project", namespace: name, access }];
    return withoutDelays(this.site, async () => {
      const limit = options.hasQuota ? quotaBytes : -1;
      await this.api("POST", "projects", { project_name: name, storage_limit: limit });
      const asked = { name: "ci", level: "project", duration: -1, permissions };
      const robot: { name: string; secret: string } = JSON.parse(
        await this.api("POST", "robots", asked),
      );
      const project = {
        repositories: Array.from({ length: options.repositories }, (_, at) => `${name}/app-${at}`),
        login: basic(robot.name, robot.secret),
      };
      await eachAtOnce(options.repositories, 4, async (index) => {
        const session = this.session(project, index);
        await session.upload(await session.token("pull,push"), baseLayer);
      });
      return project;
    });
  }

  /** Waits for `Retry-After` and tries again while the registry is busy. */
  async #send(turn: number, method: string, path: string, sent: Sent): Promise<Answer> {
    const client = this.clients[turn % this.clients.length];
    if (client === undefined) throw new Error("the site has no registry");
    for (let attempt = 1; ; attempt += 1) {
      const accepts = attempt < attemptsMax ? busyStatuses : [];
      const answer = await client.send(method, path, { ...sent, accepts });
      if (answer.status < 400) return answer;
      this.busyCount += 1;
      await sleep(1000 * (Number(answer.headers["retry-after"]) || 1));
    }
  }

  close(): void {
    for (const client of this.clients) client.close();
  }
}

type Send = (method: string, path: string, sent: Sent) => Promise<Answer>;

/** One client of one repository. It sends one request at a time. */
export class Session {
  readonly #repository: string;
  readonly #login: string;
  readonly #send: Send;

  constructor(repository: string, login: string, send: Send) {
    this.#repository = repository;
    this.#login = login;
    this.#send = send;
  }

  /** Gets a token, finds the base layer, uploads the other blobs, and puts the manifest. */
  async push(image: Image, tag: string = randomUUID()): Promise<void> {
    const headers = await this.token("pull,push");
    await this.send("HEAD", `blobs/${digestOf(baseLayer)}`, { headers });
    for (const blob of image.blobs) await this.upload(headers, blob);
    await this.putManifest(headers, image, tag);
  }

  /** Gets a token, the manifest and every blob, and checks their bytes. */
  async pull(image: Image, tag: string): Promise<void> {
    const headers = { ...(await this.token("pull")), Accept: manifestType };
    const get = async (path: string, expected: Buffer) => {
      const answer = await this.send("GET", path, { headers });
      const { location } = answer.headers;
      // Harbor redirects to S3 by default.
      const body =
        answer.status === 307 && location !== undefined
          ? Buffer.from(await (await fetch(location)).arrayBuffer())
          : answer.body;
      if (!body.equals(expected)) throw new Error(`GET ${path} returned the wrong bytes`);
    };
    await get(`manifests/${tag}`, image.manifest);
    for (const blob of [baseLayer, ...image.blobs]) await get(`blobs/${digestOf(blob)}`, blob);
  }

  async token(actions: string): Promise<Headers> {
    const path = `/service/token?service=harbor-registry&scope=repository:${this.#repository}:${actions}`;
    const { body } = await this.#send("GET", path, { headers: { Authorization: this.#login } });
    return { Authorization: `Bearer ${(JSON.parse(body.toString()) as { token: string }).token}` };
  }

  /** Uploads by POST, PATCH and PUT, as Docker does. */
  async upload(headers: Headers, blob: Buffer): Promise<void> {
    const opened = locationOf(await this.send("POST", "blobs/uploads/", { headers }));
    const sent = { headers: { ...headers, ...octets }, body: blob };
    const filled = locationOf(await this.#send("PATCH", opened.pathname + opened.search, sent));
    filled.searchParams.set("digest", digestOf(blob));
    await this.#send("PUT", filled.pathname + filled.search, { headers });
  }

  async putManifest(headers: Headers, { manifest }: Image, tag: string): Promise<void> {
    const sent = { headers: { ...headers, "Content-Type": manifestType }, body: manifest };
    await this.send("PUT", `manifests/${tag}`, sent);
  }

  /** `path` is relative to the repository. */
  send(method: string, path: string, sent: Sent): Promise<Answer> {
    return this.#send(method, `/v2/${this.#repository}/${path}`, sent);
  }
}

/** Only the path and the query are used, because the next request may go to another registry. */
function locationOf({ headers }: Answer): URL {
  return new URL(headers.location ?? "", "http://127.0.0.1");
}

function basic(name: string, secret: string): string {
  return `Basic ${btoa(`${name}:${secret}`)}`;
}
