// The store's health as a key figure. As on the overview, it covers the findings of the health checks.

import { Anchor, Text } from "@mantine/core";
import type { ApiHealthReport } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { Stat } from "../../components/page.tsx";
import { useCheckTitle } from "../health/check-titles.ts";
import { healthLink, useHealthReport } from "../health/report.ts";
import { conditionOf } from "../overview/condition.ts";
import type { StoreHealth } from "./health.ts";
import { useText } from "./messages.ts";

const looks = {
  ok: ["healthy", "green"],
  warning: ["degraded", "orange"],
  error: ["failing", "red"],
} as const;

export function HealthStat({ own, hint }: { own: StoreHealth; hint: string }): ReactNode {
  const t = useText();
  const { data: report } = useHealthReport();
  const { state, findings } = conditionOf("store", own, report?.findings ?? []);
  const [label, color] = looks[state];
  const value = (
    <Text span inherit c={`var(--mantine-color-${color}-text)`}>
      {t(label)}
    </Text>
  );
  const [worst] = findings;
  const cause = report && worst && <CheckLink report={report} check={worst.check} />;
  return (
    <Stat
      label={t("health")}
      value={value}
      hint={
        <>
          {cause}
          {hint}
        </>
      }
    />
  );
}

function CheckLink({ report, check }: { report: ApiHealthReport; check: string }): ReactNode {
  return (
    <Anchor component={Link} to={healthLink} display="block" underline="always">
      {useCheckTitle(report)(check)}
    </Anchor>
  );
}
