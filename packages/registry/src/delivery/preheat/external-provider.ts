// The clients of Dragonfly's job API and of Kraken's registry notifications. They follow no
// redirects and quote no error pages, because members of a project can read their errors.

import { type Env, IoError } from "@sampan/env";
import { tryParseJson } from "@sampan/env/parse";
import { mediaTypes } from "@sampan/oci/model";
import { createHttpClient } from "@sampan/oci/remote";
import type { AuthHeaders, ExternalVendor } from "./instance.core.ts";
import { fieldsOf } from "./policy.core.ts";
import type { PreheatOrder, PreheatProgress, Provider } from "./provider.ts";

export interface Connection {
  readonly vendor: ExternalVendor;
  readonly endpoint: string;
  readonly headers: AuthHeaders;
  readonly insecure: boolean;
  /** The origin from which the provider pulls. */
  readonly registryUrl: string;
}

const requestMsMax = 30_000;
const responseBytesMax = 8 * 1024 * 1024;

/** Sends a GET, or a POST if there is a body. Returns the response's JSON, if it has any. */
type Send = (path: string, signal: AbortSignal, json?: object) => Promise<unknown>;

export function createExternalProvider(env: Env, connection: Connection): Provider {
  const send: Send = (path, signal, json) => exchange(env, connection, { path, json }, signal);
  const urlOf = (repository: string, reference: string) =>
    `${connection.registryUrl}/v2/${repository}/manifests/${reference}`;
  if (connection.vendor === "kraken") {
    return {
      ping: async (signal) => void (await send("/health", signal)),
      // Kraken uses its own credential for the registry, and reports no progress.
      async start({ repository, digest, tag }, signal) {
        const id = env.random.uuid();
        const image = { Digest: digest, Repository: repository, Tag: tag };
        const event = {
          Id: id,
          TimeStamp: new Date(env.clock.now()).toISOString(),
          Action: "push",
          Target: { ...image, MediaType: mediaTypes.dockerManifest, Url: urlOf(repository, tag) },
        };
        await send("/registry/notifications", signal, { Events: [event] });
        return { id, progress: async () => ({ state: "succeeded", error: "", details: [] }) };
      },
    };
  }
  return {
    ping: async (signal) => void (await send("/healthy", signal)),
    async start(order, signal) {
      // The tag could move to an image that the pull policies have not seen.
      const request = dragonflyJob(order, urlOf(order.repository, order.digest));
      const { id } = fieldsOf(await send("/oapi/v1/jobs", signal, request));
      if (!Number.isSafeInteger(id)) throw new IoError("protocol", "the response has no job ID");
      const progress = async (until: AbortSignal) =>
        dragonflyProgress(await send(`/oapi/v1/jobs/${id}`, until));
      return { id: String(id), progress };
    },
  };
}

function dragonflyJob({ authorization, scope, clusterIds }: PreheatOrder, url: string): object {
  const headers = { Authorization: authorization };
  return {
    type: "preheat",
    args: { type: "image", url, headers, scope: scope || undefined },
    scheduler_cluster_ids: clusterIds.length > 0 ? clusterIds : undefined,
  };
}

const listOf = (json: unknown) => (Array.isArray(json) ? json.map(fieldsOf) : []);
const textOf = (json: unknown): string => (typeof json === "string" ? json : "");

function dragonflyProgress(json: unknown): PreheatProgress {
  const { state, result } = fieldsOf(json);
  if (typeof state !== "string") throw new IoError("protocol", "the response has no job state");
  const parts = listOf(fieldsOf(result)["job_states"]);
  const results = parts.flatMap((part) => listOf(part["results"]));
  const failures = results
    .flatMap((each) => listOf(each["failure_tasks"]))
    .map((task) => `${textOf(task["hostname"])}: ${textOf(task["description"])}`);
  const successes = results
    .flatMap((each) => listOf(each["success_tasks"]))
    .map((task) => `${textOf(task["hostname"])}: loaded ${textOf(task["url"])}`);
  const details = [...failures, ...successes];
  if (state === "SUCCESS") return { state: "succeeded", error: "", details };
  if (state !== "FAILURE") return { state: "running", error: "", details };
  const errors = parts.map((part) => textOf(part["error"])).filter((error) => error !== "");
  return { state: "failed", error: errors.join("; ") || "no reason was given", details };
}

async function exchange(
  env: Env,
  { endpoint, headers, insecure }: Connection,
  { path, json }: { readonly path: string; readonly json: object | undefined },
  signal: AbortSignal,
): Promise<unknown> {
  const http = createHttpClient(env, { stallMs: requestMsMax, connectionsMax: 1, insecure });
  const late = new AbortController();
  const timer = env.clock.timer(requestMsMax, () => late.abort());
  const target = { url: new URL(endpoint + path), signal: AbortSignal.any([signal, late.signal]) };
  const bytes = Buffer.from(JSON.stringify(json ?? null));
  async function* open() {
    yield bytes;
  }
  try {
    const response = await http.send(
      json === undefined
        ? { ...target, method: "GET", headers, repeatable: true }
        : {
            ...target,
            method: "POST",
            headers: { ...headers, "content-type": "application/json" },
            body: { bytes: bytes.length, open },
            repeatable: false,
          },
    );
    const { status } = response;
    if (status < 300)
      return tryParseJson(Buffer.from(await response.bytes(responseBytesMax)).toString());
    response.discard();
    const hint = status === 401 || status === 403 ? "; check the instance's credential" : "";
    throw new IoError("protocol", `${path} returned ${status}${hint}`);
  } catch (error) {
    if (signal.aborted || !late.signal.aborted) throw error;
    throw new IoError("timeout", `${path} did not respond in ${requestMsMax / 1_000} seconds`);
  } finally {
    timer.cancel();
    http.close();
  }
}
