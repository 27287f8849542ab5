// One attempt to deliver a message. Only a chat's response body is read, and only its start. It is never
// stored, so a target can neither hold a sender nor put its body into the history.

import { createHmac } from "node:crypto";
import { type Env, errorCode, errorMessage, withAnySignal } from "@sampan/env";
import { createHttpClient, type HttpResponse, readRetryAfter } from "@sampan/oci/remote";
import { allowHint, type IsWithin } from "../../base/index.ts";
import { failureIn, rateLimitOf } from "./chat.core.ts";
import { type Attempt, attemptMsMax, outcomeOf } from "./delivery.core.ts";
import type { Format } from "./policy.core.ts";

const bodyBytesMax = 4_096;
const redirectsMax = 5;
const messageCharsMax = 300;

export interface WebhookRequest {
  readonly address: string;
  readonly format: Format;
  readonly skipCertVerify: boolean;
  readonly uuid: string;
  readonly contentType: string;
  readonly body: string;
  /** Both are in plain text, and empty if the target has none. */
  readonly authHeader: string;
  readonly secret: string;
}

/** Rejects only if the signal is aborted. */
export async function post(
  env: Env,
  request: WebhookRequest,
  { mayReach, signal }: { readonly mayReach: IsWithin; readonly signal: AbortSignal },
): Promise<Attempt> {
  const ended = new AbortController();
  const timer = env.clock.timer(attemptMsMax, () => ended.abort());
  const limits = { stallMs: 2 * attemptMsMax, connectionsMax: redirectsMax + 1 };
  const client = createHttpClient(env, { ...limits, mayReach, insecure: request.skipCertVerify });
  const body = Buffer.from(request.body, "utf8");
  const first = new URL(request.address);
  let url = first;

  async function follow(until: AbortSignal): Promise<Attempt> {
    for (let redirects = 0; ; redirects += 1) {
      const response = await client.send({
        method: "POST",
        url,
        headers: {
          "content-type": request.contentType,
          "x-sampan-delivery": request.uuid,
          ...(url.origin === first.origin && credentialsOf(request)),
        },
        body: {
          bytes: body.length,
          async *open() {
            yield body;
          },
        },
        repeatable: false,
        signal: until,
      });
      const { status } = response;
      const message = `the target answered with status ${status}`;
      if (status < 300 || status >= 400) {
        const outcome = outcomeOf(status);
        const retryAfterMs = readRetryAfter(env.clock, response) ?? 0;
        const mayHideError = outcome === "success" && rateLimitOf(request) !== null;
        const failure = mayHideError ? failureIn(await readStart(response)) : null;
        if (failure !== null) {
          return {
            ...failure,
            message: `${message}, but reported ${failure.message}`,
            retryAfterMs,
          };
        }
        return { outcome, message, retryAfterMs, isThrottled: status === 429 || retryAfterMs > 0 };
      }
      const next = redirectOf(url, status, response.header("location"));
      if (next instanceof URL && redirects < redirectsMax) url = next;
      else {
        const cause = next instanceof URL ? `more than ${redirectsMax} redirects` : next;
        return { outcome: "rejected", message: `${message}: ${cause}; use the final address` };
      }
    }
  }

  try {
    return await withAnySignal([signal, ended.signal], follow);
  } catch (error) {
    signal.throwIfAborted();
    const message = ended.signal.aborted
      ? `${url.origin} did not answer within ${attemptMsMax / 1_000} s`
      : describe(error, url);
    return { outcome: "unavailable", message: message.slice(0, messageCharsMax) };
  } finally {
    timer.cancel();
    client.close();
  }
}

async function readStart(response: HttpResponse): Promise<string> {
  let start = Buffer.alloc(0);
  for await (const chunk of response.stream()) {
    start = Buffer.concat([start, chunk]);
    if (start.length >= bodyBytesMax) break;
  }
  return start.toString("utf8", 0, bodyBytesMax);
}

function credentialsOf({ authHeader, secret, body }: WebhookRequest): Record<string, string> {
  const signature = secret && createHmac("sha256", secret).update(body).digest("hex");
  return {
    ...(authHeader !== "" && { authorization: authHeader }),
    ...(secret !== "" && { "x-sampan-signature-256": `sha256=${signature}` }),
  };
}

/** Returns the next URL, or why the redirect is not followed. */
function redirectOf(from: URL, status: number, location: string | null): URL | string {
  if (status !== 307 && status !== 308) return "only a redirect with 307 or 308 keeps the payload";
  if (location === null || !URL.canParse(location, from.href)) return "the redirect has no URL";
  const url = new URL(location, from);
  const isSafe = url.protocol === "https:" || url.protocol === from.protocol;
  return isSafe ? url : "the redirect does not lead to an https:// URL";
}

/** The path is left out, because it is the secret of a Slack webhook and the result is logged. */
function describe(error: unknown, url: URL): string {
  if (errorCode(error) === "forbidden") return `${url.host} is not a public address; ${allowHint}`;
  const message = errorMessage(error).replaceAll(url.origin + url.pathname, url.origin);
  return message.replace(/\p{Cc}+/gu, " ");
}
