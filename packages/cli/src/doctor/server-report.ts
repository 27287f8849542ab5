// Asks a registry to run its health checks.

import { err, errorMessage, ok, type Result } from "@sampan/env";
import type { ApiHealthReport } from "@sampan/registry/schema";
import { readResponse, type ServerClient } from "../admin/client/server-client.ts";

/** The server gives its checks 5 s, and then its store 2 s. */
const reportTimeoutMs = 8_000;

export interface NoReport {
  /** `not-offered`: the user is no administrator, or the server has no health checks. */
  readonly code: "not-offered" | "login-rejected" | "failed";
  readonly reason: string;
}

/** Never rejects. Aborting `stop` ends the request early. */
export async function requestReport(
  server: ServerClient,
  stop: AbortController = new AbortController(),
): Promise<Result<ApiHealthReport, NoReport>> {
  const timer = setTimeout(() => stop.abort(), reportTimeoutMs);
  try {
    const answer = await readResponse(
      await server.download("GET /system/health", {
        query: { refresh: true },
        signal: stop.signal,
      }),
    );
    const { status, body } = answer;
    if (status === 200) {
      return isReport(body)
        ? ok(body)
        : err({ code: "failed", reason: "the response is not a health report" });
    }
    if (status === 404) return err({ code: "not-offered", reason: "this server has none" });
    if (status === 403 || (status === 401 && server.user === null)) {
      return err({ code: "not-offered", reason: "log in as an administrator to see them" });
    }
    return err({
      code: status === 401 ? "login-rejected" : "failed",
      reason: server.refused(answer).message,
    });
  } catch (error) {
    return err({
      code: "failed",
      reason: stop.signal.aborted ? "no response" : errorMessage(error),
    });
  } finally {
    clearTimeout(timer);
  }
}

function isReport(body: unknown): body is ApiHealthReport {
  const { findings, mutes, checks } = (body ?? {}) as Partial<ApiHealthReport>;
  return [findings, mutes, checks].every(Array.isArray);
}
