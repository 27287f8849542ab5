// Reads the health report, which the banner and the pages share.

import type { ApiHealthFinding, ApiHealthReport } from "@sampan/registry/schema";
import { type UseQueryResult, useQuery } from "@tanstack/react-query";
import { isRejected, noSessionRenewal, send } from "../../api/client.ts";
import { remotePd } from "../../api/console.ts";
import { keyOf } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";

export const healthLink = "/admin/health";

/** Most checks run once a minute, but a read runs those with findings again. */
const pollMs = { ok: 60_000, warning: 15_000, error: 15_000 };

/** Sends no request unless the user is an administrator. */
export function useHealthReport(): UseQueryResult<ApiHealthReport> {
  const { isAdmin } = useSession();
  return useQuery<ApiHealthReport>({
    // With this key, a user who loses the role also loses the cached report.
    queryKey: [keyOf("GET /system/health"), isAdmin],
    enabled: isAdmin && remotePd === undefined,
    refetchInterval: ({ state }) => !isRejected(state.error) && pollMs[state.data?.status ?? "ok"],
    queryFn: ({ signal }) => send("GET /system/health", { headers: noSessionRenewal, signal }),
  });
}

export function unmutedFindings(
  report: ApiHealthReport,
  severity: ApiHealthReport["status"],
): ApiHealthFinding[] {
  return report.findings.filter((each) => each.mute === undefined && each.severity === severity);
}
