// Shows administrators the errors on every page, and the warnings on the home page. Findings appear
// at any time, so the banner is at the bottom of the window, where it does not move the page.

import { Anchor, AppShell, Group, Text } from "@mantine/core";
import type { ApiHealthReport } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { Link, useMatch } from "react-router";
import { homeLink } from "../../api/console.ts";
import { useCheckTitle } from "./check-titles.ts";
import { useText } from "./messages.ts";
import { healthLink, unmutedFindings, useHealthReport } from "./report.ts";
import { StatusIcon, statusColors } from "./status.tsx";

/** Returns null if the current page has no banner. */
export function useBannerReport(): ApiHealthReport | null {
  const { data: report } = useHealthReport();
  const isHome = useMatch(homeLink) !== null;
  const isHealthPage = useMatch(healthLink) !== null;
  if (report === undefined || report.status === "ok" || isHealthPage) return null;
  return report.status === "error" || isHome ? report : null;
}

export function HealthBanner({ report }: { readonly report: ApiHealthReport }): ReactNode {
  const t = useText();
  const titleOf = useCheckTitle(report);
  const { status } = report;
  const findings = unmutedFindings(report, status);
  const titles = new Set(findings.map(({ check }) => titleOf(check)));
  const background = `var(--mantine-color-${statusColors[status]}-light)`;
  return (
    <AppShell.Footer aria-label={t("title")}>
      <Group h="100%" px="md" gap="xs" wrap="nowrap" fz="sm" bg={background}>
        <StatusIcon status={status} />
        <strong className="nowrap">{t(status, { count: findings.length })}</strong>
        <Text inherit truncate>
          {[...titles].join(" · ")}
        </Text>
        <Anchor component={Link} to={healthLink} c="inherit" underline="always" className="nowrap">
          {t("howToFix")}
        </Anchor>
      </Group>
    </AppShell.Footer>
  );
}
