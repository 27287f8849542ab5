// What Slack and Teams require of a sender: their published rate limits, and reading the errors that they
// put into a response with status 200.

import { type Attempt, outcomeOf } from "./delivery.core.ts";
import type { Target } from "./policy.core.ts";

/** The limits of one URL. */
export interface RateLimit {
  /** The pause between one response and the next request. */
  readonly gapMs: number;
  readonly windows: readonly { readonly spanMs: number; readonly requestsMax: number }[];
}

const slack: RateLimit = { gapMs: 1_000, windows: [] };

/** The gap satisfies 4 requests a second and 60 in 30 s, and the last window 1,800 a day. */
const teamsConnector: RateLimit = {
  gapMs: 500,
  windows: [
    { spanMs: 3_600_000, requestsMax: 100 },
    { spanMs: 7_200_000, requestsMax: 150 },
  ],
};

/** A workflow answers 202 before it posts, so a message beyond the Flow bot's limit would fail unseen. */
const teamsWorkflow: RateLimit = { gapMs: 500, windows: [{ spanMs: 300_000, requestsMax: 25 }] };

/** Returns null if the target is no chat. */
export function rateLimitOf({
  address,
  format,
}: Pick<Target, "address" | "format">): RateLimit | null {
  const { hostname } = new URL(address);
  if (format === "Teams") {
    const isWorkflow = /\.(?:logic\.azure|api\.powerplatform)\.(?:com|us|cn)$/.test(hostname);
    return isWorkflow ? teamsWorkflow : teamsConnector;
  }
  if (/(?:\.webhook|^outlook)\.office(?:365)?\.(?:com|us)$/.test(hostname)) return teamsConnector;
  const isSlack = format === "Slack" || format === "SlackMessage";
  return isSlack || /^hooks\.slack(?:-gov)?\.com$/.test(hostname) ? slack : null;
}

/** Returns the failure that the body of a 2xx response reports, or null. It quotes only a status. */
export function failureIn(body: string): Attempt | null {
  const text = body.trim();
  if (!reportsError(text)) return null;
  const [, status] = /\bHTTP error ([45]\d\d)\b/i.exec(text) ?? [];
  if (status !== undefined) {
    const isThrottled = status === "429";
    return { outcome: outcomeOf(Number(status)), message: `error ${status}`, isThrottled };
  }
  if (/rate.?limit|too.?many.?requests|throttl/i.test(text)) {
    return { outcome: "unavailable", message: "a rate limit", isThrottled: true };
  }
  const isTemporary = /delivery failed|unavailable|time.?out|internal|rollup_error/i.test(text);
  return { outcome: isTemporary ? "unavailable" : "rejected", message: "an error" };
}

/** Slack accepts with `ok`, a connector with `1`, and compatible services with JSON or nothing. */
function reportsError(text: string): boolean {
  if (!/^[{[]/.test(text)) {
    return /^[a-z]+(?:_[a-z]+)+$|error|fail|invalid|required|bad |limit|too many|throttl/i.test(
      text,
    );
  }
  try {
    const { ok, success, error } = JSON.parse(text) as Record<string, unknown>;
    return ok === false || success === false || Boolean(error);
  } catch {
    // A long body was cut, and may echo the message.
    return /^\{\s*"(?:(?:ok|success)"\s*:\s*false|error"\s*:\s*(?:\{|"[^"]))/.test(text);
  }
}
