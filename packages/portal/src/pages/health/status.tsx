// The colour and the icon of each severity, and the overall status as a key figure.

import { Anchor, Badge } from "@mantine/core";
import type { ApiHealthReport } from "@sampan/registry/schema";
import { CircleCheck, OctagonX, TriangleAlert } from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { Stat } from "../../components/page.tsx";
import { useText } from "./messages.ts";
import { healthLink, unmutedFindings, useHealthReport } from "./report.ts";

export const statusColors = { ok: "green", warning: "yellow", error: "red" } as const;
const icons = { ok: CircleCheck, warning: TriangleAlert, error: OctagonX };

export function StatusIcon({ status }: Pick<ApiHealthReport, "status">): ReactNode {
  const Icon = icons[status];
  const color = `var(--mantine-color-${statusColors[status]}-text)`;
  return <Icon size={18} style={{ color, flex: "none" }} aria-hidden />;
}

export function HealthStat(): ReactNode {
  const t = useText();
  const { data: report, isSuccess } = useHealthReport();
  const badge = isSuccess && (
    <Badge size="lg" color={statusColors[report.status]}>
      {t(report.status, { count: unmutedFindings(report, report.status).length })}
    </Badge>
  );
  const hint = (
    <Anchor component={Link} to={healthLink}>
      {t("seeChecks")}
    </Anchor>
  );
  return <Stat label={t("title")} value={badge || "—"} hint={hint} />;
}
