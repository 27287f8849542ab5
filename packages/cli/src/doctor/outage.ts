// Finds an outage from the endpoints that need no login, because logins need the database.

import type { CheckInfo } from "@sampan/env/health";
import type { ApiHealthFinding } from "@sampan/registry/schema";
import { lineOf } from "../admin/client/paths.ts";
import { fieldOf, startProbing } from "../admin/client/probe.ts";
import { unreachable } from "../admin/client/server-errors.ts";
import { serverNotReady, serverUnreachable } from "./server.health.ts";

type Cause = Pick<CheckInfo, "name" | "severity" | "remedy">;

/** The server declares this check and the next three. */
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

const storeNotReady: Cause = {
  name: "store-not-ready",
  severity: "error",
  remedy:
    "Fix the cause, which the server's log has under this check's name, or restart the server.",
};

const requestsFailing: Cause = {
  name: "requests-failing",
  severity: "error",
  remedy: "Fix the commonest cause, which the server's log has under this check's name.",
};

/** The server tells anyone what keeps failing, because logins may be among it. */
export async function findFailingRequests(url: string): Promise<ApiHealthFinding[]> {
  const { path } = lineOf("GET /system/connection");
  const failing = fieldOf(await startProbing()(`${url}${path}`), "failing");
  return ["logins", "pulls", "pushes"]
    .filter((name) => Array.isArray(failing) && failing.includes(name))
    .map((name) => findingOf(requestsFailing, name, `Many ${name} keep having server errors.`));
}

export interface Outage {
  readonly finding: ApiHealthFinding;
  /** True if the server may still be able to report its findings. */
  readonly isPartial: boolean;
}

export async function findOutage(url: string): Promise<Outage | null> {
  const probe = startProbing();
  const [ready, store, base] = await Promise.all([
    probe(`${url}/readyz`),
    probe(`${url}${lineOf("GET /health").path}`),
    probe(`${url}/v2/`),
  ]);
  const outage = (cause: Cause, message: string): Outage => ({
    finding: findingOf(cause, url, message),
    isPartial: [serverNotReady, blobStoreUnreachable, storeNotReady].includes(cause),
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
  if (ready.ok && ready.value.status === 200 && fieldOf(store, "status") === "unhealthy") {
    return outage(
      storeNotReady,
      "The database responds, but the registry's requests cannot use it.",
    );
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
