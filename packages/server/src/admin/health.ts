// Liveness (/healthz) and readiness (/readyz) checks, served on both the main and the admin port.

import type { IncomingMessage, ServerResponse } from "node:http";
import { pathOf } from "@sampan/registry/http/target";

export type Phase =
  | "starting"
  | "ready"
  /** The metadata store or the blob store does not respond; it may recover by itself. */
  | "waiting"
  /** The disk of a store or a PD member is very slow or hung; it may recover by itself. */
  | "slow disk"
  /** A store cannot reach PD, although other stores can; it may recover by itself. */
  | "cut from PD"
  /** A disk write or a background task failed; only a restart helps. */
  | "failed"
  | "stopping";

export interface Health {
  /** Called for each request. */
  phase(): Phase;
  /** Checks the dependencies that `phase` reports on. Takes a bounded time and never rejects. */
  refresh?(): Promise<void>;
}

/** Handles a health check. Returns false, without responding, for any other request. */
export function answerHealth(
  health: Health,
  request: IncomingMessage,
  response: ServerResponse,
): boolean {
  const path = pathOf(request);
  if (path === "/healthz") {
    const failed = health.phase() === "failed";
    answer(response, failed ? 503 : 200, failed ? "failed" : "ok");
  } else if (path === "/readyz") {
    void answerReadiness(health, response);
  } else return false;
  return true;
}

async function answerReadiness(health: Health, response: ServerResponse): Promise<void> {
  await health.refresh?.();
  const phase = health.phase();
  answer(response, phase === "ready" ? 200 : 503, phase);
}

function answer(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, {
    "content-type": "text/plain; charset=utf-8",
    "content-length": text.length + 1,
    "cache-control": "no-store",
  });
  response.end(`${text}\n`);
}
