// What the tests of an import's content share, on a running Harbor and on its recorded replies.

import { once } from "node:events";
import { createServer } from "node:http";
import { pathToFileURL } from "node:url";
import { createNodeEnv } from "@sampan/env/node";
import { freePort } from "@sampan/env/testing/ports";
import { connectHarbor, connectSampan, type Finding } from "@sampan/state/harbor";
import { root } from "../../harness/root.ts";
import type { Server } from "./servers.ts";

type Address = Pick<Server, "url" | "login">;

/** Harbor's replies by path and query. The API's bodies are in `json`, and content is in `base64`. */
export type Replies = Record<string, Reply>;

export interface Reply {
  status: number;
  type?: string;
  json?: unknown;
  base64?: string;
}

/** Harbor's reply for an object that does not exist. */
export const notFound: Reply = { status: 404, json: { errors: [{ code: "NOT_FOUND" }] } };

/** Each project gets a label of this name. */
export const contentLabel = "reviewed";
export const recordingFile = pathToFileURL(`${root}/test/clients/harbor/testdata/content.jsonl`);

export function connectSides(from: Address, to: Address) {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const harbor = connectHarbor(env, { url: from.url, credentials: from.login });
  const sampan = connectSampan(env, { url: to.url, credentials: to.login });
  const close = async () => {
    harbor.close();
    sampan.close();
  };
  return { harbor, sampan, close };
}

/** Creates what the import of the configuration would. */
export async function prepareProject({ api }: Pick<Server, "api">, name: string): Promise<void> {
  const project_id = await api.create("/projects", { project_name: name });
  await api.create("/labels", { name: contentLabel, scope: "p", project_id });
}

export function linesOf({ findings }: { readonly findings: readonly Finding[] }): string[] {
  return findings.map(({ type, subject }) => `${type} ${subject}`).sort();
}

/** Starts a server that stands in for Harbor. It asks for no login. */
export async function serveReplies(replyTo: (path: string) => Promise<Reply>) {
  const server = createServer(async (request, response) => {
    const {
      status,
      type = "application/json",
      json = null,
      base64,
    } = await replyTo(request.url ?? "");
    const body =
      base64 === undefined ? Buffer.from(JSON.stringify(json)) : Buffer.from(base64, "base64");
    response.writeHead(status, { "content-type": type, "content-length": body.length }).end(body);
  });
  // Tests rely on refused connections after `close`, so no other server may get the port.
  const port = await freePort();
  // On a busy machine, the idle timeout could close a connection just as a client reuses it.
  server.keepAliveTimeout = 0;
  await once(server.listen(port, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${port}`,
    login: { username: "admin", password: "unused" },
    async close() {
      server.close().closeAllConnections();
    },
  };
}

interface Timed {
  push_time: string;
  pull_time?: string;
}

export interface ListedArtifact extends Timed {
  id: number;
  digest: string;
  tags: (Timed & { name: string })[] | null;
  labels: { name: string; scope: string }[] | null;
  accessories: { digest: string }[] | null;
}

export const artifactDetails = "with_tag=true&with_label=true&with_accessory=true";

/** Returns the fields that must be equal in both registries after an import. */
export function importedFieldsOf(artifact: ListedArtifact) {
  const times = ({ push_time, pull_time }: Timed) =>
    [push_time, pull_time].map((time) => Math.max(0, Date.parse(time ?? "") || 0));
  return {
    digest: artifact.digest,
    times: times(artifact),
    tags: Object.fromEntries((artifact.tags ?? []).map((tag) => [tag.name, times(tag)])),
    labels: (artifact.labels ?? []).map(({ name }) => name),
    accessories: (artifact.accessories ?? []).map(({ digest }) => digest).sort(),
  };
}

/** Returns the replies that `use` gets from Harbor, as the lines of a recording. */
export async function recordReplies(
  harbor: Server,
  use: (recorder: Address) => Promise<unknown>,
): Promise<string> {
  const replies: Replies = {};
  const recorder = await serveReplies(async (path) => {
    if (path === "/c/login") return { status: 404 };
    const response = await harbor.registry.request("GET", path);
    const { status, headers } = response;
    const body = Buffer.from(await response.arrayBuffer());
    replies[path] ??= /\/(?:blobs|manifests)\//.test(path)
      ? { status, type: headers.get("content-type") ?? "", base64: body.toString("base64") }
      : { status, json: JSON.parse(body.toString() || "null") };
    return replies[path];
  });
  await use(recorder).finally(recorder.close);
  return Object.entries(replies)
    .map((entry) => `${JSON.stringify(entry)}\n`)
    .sort()
    .join("");
}
