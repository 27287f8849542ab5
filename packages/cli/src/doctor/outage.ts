// Finds an outage from the endpoints that need no login, because logins need the database.

import type { CheckInfo } from "@sampan/env/health";
import type { ApiHealthFinding } from "@sampan/registry/schema";
import { api } from "../admin/client/paths.ts";
import { fieldOf, startProbing } from "../admin/client/probe.ts";
import { unreachable } from "../admin/client/server-errors.ts";
import { serverNotReady, serverUnreachable } from "./server.health.ts";

type Cause = Pick<CheckInfo, "name" | "severity" | "remedy">;

/** The server declares this check and the next. */
const databaseUnreachable: Cause = {
  name: "database-unreachable",
  severity: "error",
  remedy: "Start the database or repair the connection to it. The server's log has the cause.",
};

const blobStoreUnreachable: Cause = {
  name: "blob-store-unreachable",
  severity: "error",
  remedy: "Repair the bucket or disk, or the connection to it. The server's log has the cause.",
};

export interface Outage {
  readonly finding: ApiHealthFinding;
  /** True if the server may still be able to report its findings. */
  readonly isPartial: boolean;
}

export async function findOutage(url: string): Promise<Outage | null> {
  const probe = startProbing();
  const [ready, store, base] = await Promise.all([
    probe(`${url}/readyz`),
    probe(`${url}${api`/health`}`),
    probe(`${url}/v2/`),
  ]);
  const outage = (cause: Cause, message: string): Outage => ({
    finding: findingOf(cause, url, message),
    isPartial: cause === serverNotReady || cause === blobStoreUnreachable,
  });
  const phase = ready.ok && ready.value.status === 503 ? ready.value.text.trim() : "";
  if (phase === "waiting") {
    return fieldOf(store, "status") === "healthy"
      ? outage(blobStoreUnreachable, "The registry's blob store does not respond.")
      : outage(
          databaseUnreachable,
          "The registry's database does not respond, so logins, pushes and pulls fail.",
        );
  }
  if (["starting", "stopping", "failed"].includes(phase)) {
    return outage(serverNotReady, `The registry is not ready: its state is "${phase}".`);
  }
  if (!base.ok)
    return outage(serverUnreachable, `The request failed: ${unreachable(url, base.error)}`);
  const { status, headers } = base.value;
  if ([200, 401, 429].includes(status)) return null;
  const location = headers.get("location");
  const message = `GET /v2/ returns ${status}${location === null ? "" : `, to ${location}`}.`;
  return outage(status === 503 ? serverNotReady : serverUnreachable, message);
}

export function findingOf(
  { name, severity, remedy }: Cause,
  object: string,
  message: string,
): ApiHealthFinding {
  return { check: name, severity, object, message, remedy, since: new Date().toISOString() };
}
