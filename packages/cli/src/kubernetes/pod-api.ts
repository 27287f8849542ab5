// Calls the Kubernetes API from inside a pod, as the pod's service account.

import { readFile } from "node:fs/promises";
import { isIPv6 } from "node:net";
import { join } from "node:path";
import { Readable } from "node:stream";
import { type Env, IoError } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { HttpResponse } from "@sampan/oci/remote";
import type { Terminal } from "../terminal.ts";

const serviceAccountPath = "var/run/secrets/kubernetes.io/serviceaccount";
const stallMs = 10_000;
/** A quiet watch sends nothing until the API ends it. */
const watchStallMs = 70_000;
const retryMs = 500;
const waitMsMax = 120_000;
const responseBytesMax = 8 * 1024 * 1024;

export interface Patch {
  readonly type: "apply-patch+yaml" | "merge-patch+json";
  readonly content: object;
}

export interface ApiResponse {
  readonly status: number;
  readonly text: string;
}

export interface PodApi {
  readonly env: Env;
  readonly namespace: string;
  /** Aborts when the process is told to stop. */
  readonly signal: AbortSignal;
  /** Sends a GET, or a PATCH if there is a patch. */
  send(path: string, patch?: Patch): Promise<ApiResponse>;
  /** Yields each line of a watch, or else the one response that refuses it. */
  watch(path: string, signal: AbortSignal): AsyncIterable<ApiResponse>;
  /** Repeats `attempt` for up to two minutes while it throws an IoError, and prints each new reason. */
  retry<T>(attempt: () => Promise<T>): Promise<T>;
}

export async function withPodApi<T>(
  terminal: Terminal,
  use: (api: PodApi) => Promise<T>,
): Promise<T> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = terminal.environment;
  if (!host || !port) {
    throw new IoError("refused", "KUBERNETES_SERVICE_HOST is not set; run this command in a pod");
  }
  const read = async (name: string) =>
    (await readFile(join(terminal.root ?? "/", serviceAccountPath, name), "utf8")).trim();
  const origin = `https://${isIPv6(host) ? `[${host}]` : host}:${port}`;
  const namespace = await read("namespace");
  const { createNodeEnv } = await import("@sampan/env/node");
  const { createHttpClient } = await import("@sampan/oci/remote");
  const env = createNodeEnv({ service: "kubernetes", log: { level: "error", format: "pretty" } });
  const shared = { connectionsMax: 1, isDirect: true, ca: await read("ca.crt") };
  const http = createHttpClient(env, { ...shared, stallMs });
  const watches = createHttpClient(env, { ...shared, stallMs: watchStallMs });
  const signal = terminal.stopSignal();
  // The kubelet replaces the token before it expires.
  const readHeaders = async () => ({
    authorization: `Bearer ${await read("token")}`,
    accept: "application/json",
  });

  async function send(path: string, patch?: Patch): Promise<ApiResponse> {
    const url = new URL(path, origin);
    const headers = await readHeaders();
    const content = Buffer.from(JSON.stringify(patch?.content ?? null));
    const response = await http.send(
      patch === undefined
        ? { method: "GET", url, headers, repeatable: true }
        : {
            method: "PATCH",
            url,
            headers: { ...headers, "content-type": `application/${patch.type}` },
            body: { bytes: content.length, open: () => Readable.from(content) },
            repeatable: false,
          },
    );
    return await readWhole(response);
  }

  async function* watch(path: string, until: AbortSignal): AsyncGenerator<ApiResponse> {
    const request = { url: new URL(path, origin), headers: await readHeaders(), signal: until };
    const response = await watches.send({ ...request, method: "GET", repeatable: true });
    if (response.status !== 200) yield await readWhole(response);
    else for await (const text of linesOf(response.stream())) yield { status: 200, text };
  }

  async function retry<Value>(attempt: () => Promise<Value>): Promise<Value> {
    const deadlineMs = env.clock.monotonic() + waitMsMax;
    let reason = "";
    do {
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof IoError)) throw error;
        if (error.message !== reason) terminal.err(`${error.message}; retrying\n`);
        reason = error.message;
      }
    } while (
      env.clock.monotonic() < deadlineMs &&
      (await sleepUnlessAborted(env.clock, retryMs, signal))
    );
    throw new IoError("unavailable", reason);
  }

  return await use({ env, namespace, signal, send, watch, retry }).finally(() => {
    http.close();
    watches.close();
  });
}

async function readWhole(response: HttpResponse): Promise<ApiResponse> {
  const text = Buffer.from(await response.bytes(responseBytesMax)).toString();
  return { status: response.status, text };
}

/** Drops an unfinished last line. */
async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of chunks) {
    const lines = decoder.decode(chunk, { stream: true }).split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    yield* lines;
    if (rest.length > responseBytesMax) {
      throw new IoError("too-large", `a watch event has more than ${responseBytesMax} characters`);
    }
  }
}

/** Throws an IoError unless the request succeeded. `right` is what it needs, such as `list pods`. */
export function bodyOf<Body>({ status, text }: ApiResponse, right: string): Body {
  if (status === 200 || status === 201) return JSON.parse(text);
  // The message names a quota, an admission policy or an invalid field.
  const message = /"message":\s*"((?:[^"\\]|\\.){1,500})/.exec(text)?.[1]?.replaceAll('\\"', '"');
  const cause = message === undefined ? "" : ` (${message})`;
  const remedy = status === 403 ? `: allow the pod to ${right}` : "";
  throw new IoError("refused", `the Kubernetes API returned ${status}${cause}${remedy}`);
}
