// Dragonfly's job API, which Harbor and `sampan preheat` call:
//
//   GET /healthy    POST, GET /oapi/v1/jobs    GET, DELETE /oapi/v1/jobs/ID    Harbor 2.12 and later
//   GET /_ping      POST, GET /preheats        GET, DELETE /preheats/ID        earlier releases
//
// `GET /status` and `POST /ca/rotate` are Sampan's own, for a registry's P2P page and `sampan keys`.
// So is everything under `/nodes` (node-api.ts), `/roll-outs` (roll-out-requests.ts), `/running`
// (running-api.ts) and `/blocks` (block-api.ts).

import { createHash, timingSafeEqual } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { History } from "@sampan/env/history";
import type { ClusterSync } from "@sampan/p2p/identity";
import type { BlockFeed, Preheater } from "@sampan/p2p/supernode";
import type { RollOutSource } from "@sampan/registry";
import { controlTokenHeader } from "@sampan/registry/schema";
import { answerHistory } from "../history/history-endpoint.ts";
import { formatKeyStatus } from "../supernode/key-status.ts";
import { answerRollOutRequest } from "../supernode/roll-out-requests.ts";
import { routeBlocks } from "./block-api.ts";
import { failure, type Reply, readJson, wrongMethod } from "./job-reply.ts";
import { parseJob, parseLegacyJob } from "./job-request.ts";
import { formatJob, formatLegacyJob } from "./job-response.ts";
import { type NodeApiDeps, routeNodes } from "./node-api.ts";
import { routeRunning } from "./running-api.ts";

export interface JobApiDeps {
  readonly preheater: Preheater;
  readonly token: string;
  /** A request that also has this one may send blocks and read the names of containers. */
  readonly controlToken: string | undefined;
  readonly nodes: NodeApiDeps;
  readonly blocks: BlockFeed;
  /** Null if the token gives no right to change the keys. */
  readonly keys: Pick<ClusterSync, "rotate"> | null;
  readonly report: () => object;
  readonly rollOuts: RollOutSource;
  readonly history: Pick<History, "read">;
}

/** A list has only the newest jobs. */
const listedMax = 100;
const healthPaths = ["/healthy", "/_ping"];
const current = { parse: parseJob, format: formatJob };
const legacy = { parse: parseLegacyJob, format: formatLegacyJob };

/** Rejects if the client disconnects while it sends the body. */
export async function serveJobApi(
  deps: JobApiDeps,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { body, headers, status } = await route(deps, request);
  const text = JSON.stringify(body);
  response.writeHead(status, {
    "content-type": "application/json",
    "content-length": Buffer.byteLength(text),
    "cache-control": "no-store",
    "x-content-type-options": "nosniff",
    ...headers,
  });
  response.end(text);
}

async function route(
  { blocks, controlToken, history, keys, nodes, preheater, rollOuts, token, report }: JobApiDeps,
  request: IncomingMessage,
): Promise<Reply> {
  const { authorization } = request.headers;
  const path = (request.url ?? "").split("?", 1)[0] ?? "";
  // A probe needs no token. A wrong one is rejected, so that Harbor's connection test reports it.
  const isProbe = healthPaths.includes(path) && authorization === undefined;
  const [, bearer = ""] = /^Bearer +(.+)$/i.exec(authorization ?? "") ?? [];
  if (!isProbe && !isToken(bearer, token)) {
    const message = "the preheat token is missing or wrong; send it as a Bearer token";
    return { ...failure(401, message), headers: { "www-authenticate": "Bearer" } };
  }
  if (healthPaths.includes(path)) return { status: 200, body: "OK" };
  if (path === "/status") {
    return request.method === "GET" ? { status: 200, body: report() } : wrongMethod("GET");
  }
  if (path === "/history") return answerHistory(history, request);
  if (/^\/roll-outs(\/|$)/.test(path)) {
    if (request.method !== "GET") return wrongMethod("GET");
    return answerRollOutRequest(rollOuts, request.url ?? "");
  }
  // Harbor and build jobs hold the preheat token too.
  const control = String(request.headers[controlTokenHeader] ?? "");
  const isTrusted =
    nodes.isAllowed || (controlToken !== undefined && isToken(control, controlToken));
  if (path.startsWith("/running/")) {
    const feed = nodes.supernode.running;
    return await routeRunning({ feed, withNames: isTrusted }, path, request);
  }
  if (path === "/ca/rotate") return await rotateCa(keys, request);
  if (/^\/nodes(\/|$)/.test(path)) return await routeNodes(nodes, path, request);
  if (/^\/blocks(\/|$)/.test(path)) {
    const rights = { maySend: isTrusted, mayLift: nodes.isAllowed };
    return await routeBlocks({ blocks, ...rights }, path, request);
  }
  const [, base, id] = /^\/(oapi\/v1\/jobs|preheats)(?:\/(\d{1,15}))?\/?$/.exec(path) ?? [];
  if (base === undefined) return failure(404, "not found; jobs are at /oapi/v1/jobs");
  const { format, parse } = base === "preheats" ? legacy : current;
  const show = (jobId: number): Reply => {
    const job = preheater.status(jobId);
    if (job !== null) return { status: 200, body: format(job) };
    return failure(404, `job ${jobId} is unknown; a supernode forgets its jobs when it restarts`);
  };

  if (id !== undefined) {
    if (request.method === "DELETE") preheater.cancel(Number(id));
    else if (request.method !== "GET") return wrongMethod("GET, DELETE");
    return show(Number(id));
  }
  if (request.method === "GET") {
    return { status: 200, body: preheater.list().slice(0, listedMax).map(format) };
  }
  if (request.method !== "POST") return wrongMethod("GET, POST");
  const body = await readJson(request);
  if (!body.ok) return body.error;
  const job = parse(body.value);
  if (!job.ok) return failure(422, job.error);
  const started = preheater.start(job.value);
  if (started.ok) return show(started.value);
  return failure(started.error.type === "busy" ? 429 : 422, started.error.message);
}

async function rotateCa(keys: JobApiDeps["keys"], request: IncomingMessage): Promise<Reply> {
  if (request.method !== "POST") return wrongMethod("POST");
  if (keys === null) {
    return failure(
      403,
      "the supernode runs without --preheat-manages-keys; run `sampan supernode keys DIR --rotate` " +
        "on its key files instead: see `sampan docs p2p#rotating-the-ca`",
    );
  }
  const body = await readJson(request);
  if (!body.ok) return body.error;
  const revoke = (body.value as { revoke?: unknown } | null)?.revoke;
  if (typeof revoke !== "boolean") return failure(422, "revoke must be true or false");
  const started = await keys.rotate(revoke);
  return started.ok
    ? { status: 200, body: formatKeyStatus(started.value) }
    : failure(409, started.error);
}

function isToken(given: string, token: string): boolean {
  const hash = (text: string) => createHash("sha256").update(text).digest();
  return timingSafeEqual(hash(given), hash(token));
}
