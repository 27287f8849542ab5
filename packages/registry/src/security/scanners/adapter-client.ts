// The client of Harbor's pluggable scanner adapter protocol. It follows no redirects, so the
// credentials reach only the registered URL. Errors quote a response only if it is an adapter's
// error document, because an administrator can point the client at any address.

import { type Env, IoError } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import { fieldsOf, tryParseJson } from "@sampan/env/parse";
import { createHttpClient, type HttpClient, type HttpResponse } from "@sampan/oci/remote";
import { ScanError } from "@sampan/scanner/model";
import type { ApiScannerMetadata } from "../../base/index.ts";
import { parseMetadata } from "./adapter-messages.ts";
import type { AdapterTarget } from "./registration.core.ts";

export const reportBytesMax = 32 * 1024 * 1024;
const messageBytesMax = 256 * 1024;
const errorCharsMax = 500;
const stallMs = 60_000;
export const metadataMsMax = 10_000;
/** The bounds of `Refresh-After`, and its default. */
const refreshMs = { min: 100, max: 60_000, default: 5_000 } as const;
/** Consecutive failed polls that are retried, so that a scan survives a restart of the adapter. */
const pollRetriesMax = 5;
const pollBackoff = { firstMs: 1_000, maxMs: 16_000 };

const mediaType = (name: string) => `application/vnd.scanner.adapter.${name}+json; version=1.0`;

export interface AdapterScanRequest {
  readonly registry: { readonly url: string; readonly authorization: string };
  readonly artifact: {
    readonly repository: string;
    readonly digest: string;
    readonly mime_type: string;
  };
}

/** Its methods throw `ScanError` for any failure of the adapter or the network. */
export class AdapterClient {
  readonly #env: Env;
  readonly #target: AdapterTarget;
  readonly #http: HttpClient;
  /** An adapter may quote these in an error, which members of the project can read. */
  readonly #secrets: string[];

  constructor(env: Env, target: AdapterTarget) {
    this.#env = env;
    this.#target = target;
    const insecure = target.skipCertVerify;
    this.#http = createHttpClient(env, { stallMs, connectionsMax: 1, insecure });
    const { credential } = target;
    this.#secrets = [credential, base64(credential), credential.slice(credential.indexOf(":") + 1)];
  }

  metadata(signal?: AbortSignal): Promise<ApiScannerMetadata> {
    const limit = { ms: metadataMsMax, what: "the adapter did not return its metadata", signal };
    return withDeadline(this.#env, limit, async (until) => {
      const response = await this.#send("metadata", mediaType("metadata"), until);
      return parseMetadata(await this.#json(response, 200, "the metadata request"));
    });
  }

  /** Returns the adapter's id of the scan. */
  async submit(
    request: AdapterScanRequest,
    reportType: string,
    signal: AbortSignal,
  ): Promise<string> {
    const [scheme, secret = ""] = request.registry.authorization.split(" ");
    this.#secrets.push(secret);
    if (scheme === "Basic") {
      this.#secrets.push(Buffer.from(secret, "base64").toString().split(":")[1] ?? "");
    }
    const enabled = [{ type: "vulnerability", produces_mime_types: [reportType] }];
    const body = Buffer.from(JSON.stringify({ ...request, enabled_capabilities: enabled }));
    const response = await this.#send("scan", mediaType("scan.response"), signal, body);
    const { id } = fieldsOf(await this.#json(response, 202, "the scan request"));
    if (typeof id === "string" && /^[ -~]{1,1024}$/.test(id) && !/^\.\.?$/.test(id)) return id;
    throw new ScanError("the adapter's response to the scan request has no valid id");
  }

  /** Polls until the report is ready, and returns its JSON. */
  async report(id: string, reportType: string, signal: AbortSignal): Promise<unknown> {
    const path = `scan/${encodeURIComponent(id)}/report`;
    let failures = 0;
    for (;;) {
      let waitMs: number;
      try {
        const response = await this.#send(path, reportType, signal);
        if (response.status !== 302) {
          return await this.#json(response, 200, "the report request", reportBytesMax);
        }
        response.discard();
        failures = 0;
        waitMs = refreshMsOf(response.header("refresh-after"));
      } catch (error) {
        const isTransient = error instanceof ScanError && error.cause === transient;
        if (!isTransient || failures === pollRetriesMax) throw error;
        waitMs = backoffMs(pollBackoff, failures++);
      }
      await this.#env.clock.sleep(waitMs, signal);
    }
  }

  close(): void {
    this.#http.close();
  }

  #send(path: string, accept: string, signal: AbortSignal, body?: Buffer): Promise<HttpResponse> {
    const url = new URL(`${this.#target.url}/api/v1/${path}`);
    const headers = { accept, ...authorizationOf(this.#target) };
    const get = { method: "GET", url, headers, signal, repeatable: true } as const;
    if (body === undefined) return this.#http.send(get).catch(rethrow);
    // A repeated scan request only costs the adapter a second scan.
    const post = {
      ...get,
      method: "POST",
      headers: { ...headers, "content-type": mediaType("scan.request") },
      body: {
        bytes: body.length,
        async *open() {
          yield body;
        },
      },
    } as const;
    return this.#http.send(post).catch(rethrow);
  }

  async #json(
    response: HttpResponse,
    expected: number,
    what: string,
    bytesMax = messageBytesMax,
  ): Promise<unknown> {
    const { status } = response;
    if (status === expected) {
      const json = parseJson(await response.bytes(bytesMax).catch(rethrow));
      if (json !== undefined) return json;
      throw new ScanError(`the adapter's response to ${what} is not JSON`);
    }
    const body = await response.bytes(messageBytesMax).catch(() => Buffer.alloc(0));
    const { message } = fieldsOf(fieldsOf(parseJson(body))["error"]);
    const reason = typeof message === "string" ? `: ${this.#printable(message)}` : "";
    const hint = status === 401 || status === 403 ? "; check its access credential" : "";
    const options = [429, 502, 503, 504].includes(status) ? { cause: transient } : {};
    throw new ScanError(`the adapter returned ${status} to ${what}${reason}${hint}`, options);
  }

  #printable(message: string): string {
    let text = message;
    for (const secret of this.#secrets) if (secret !== "") text = text.replaceAll(secret, "***");
    return text.replace(/\p{Cc}+/gu, " ").slice(0, errorCharsMax);
  }
}

/** The cause of a failure that is worth a retry. */
const transient = Symbol("transient");

function rethrow(error: unknown): never {
  if (!(error instanceof IoError)) throw error;
  throw new ScanError(error.message, error.code === "too-large" ? {} : { cause: transient });
}

function parseJson(bytes: Uint8Array): unknown {
  return tryParseJson(new TextDecoder().decode(bytes));
}

const base64 = (text: string): string => Buffer.from(text).toString("base64");

function authorizationOf({ auth, credential }: AdapterTarget): Record<string, string> {
  switch (auth) {
    case "":
      return {};
    case "Basic":
      return { authorization: `Basic ${base64(credential)}` };
    case "Bearer":
      return { authorization: `Bearer ${credential}` };
    case "APIKey":
      return { "x-scanneradapter-api-key": credential };
  }
}

function refreshMsOf(header: string | null): number {
  if (header === null || !/^\d+$/.test(header)) return refreshMs.default;
  return Math.min(Math.max(Number(header) * 1_000, refreshMs.min), refreshMs.max);
}

/** Aborts `body` after `ms` with a `ScanError`, or when `signal` is aborted with its reason. */
export async function withDeadline<T>(
  env: Env,
  limit: { readonly ms: number; readonly what: string; readonly signal: AbortSignal | undefined },
  body: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { ms, what, signal } = limit;
  const late = new AbortController();
  const timer = env.clock.timer(ms, () => late.abort());
  try {
    return await body(AbortSignal.any([late.signal, ...(signal === undefined ? [] : [signal])]));
  } catch (error) {
    signal?.throwIfAborted();
    throw late.signal.aborted ? new ScanError(`${what} within ${ms / 1_000} seconds`) : error;
  } finally {
    timer.cancel();
  }
}
