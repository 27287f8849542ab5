// /admin/health: the findings of the health checks by severity, and the mutes.

import { Button, Paper, Stack, Text } from "@mantine/core";
import type { ApiHealthFinding, ApiHealthReport } from "@sampan/registry/schema";
import { BellOff, CircleCheck, RefreshCw } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { consolePart } from "../../api/console.ts";
import { useAction } from "../../api/queries.ts";
import { PageHeader, Section } from "../../components/page.tsx";
import { EmptyState, Loaded } from "../../components/states.tsx";
import { useCheckTitle } from "./check-titles.ts";
import { FindingCard } from "./finding-card.tsx";
import { useText } from "./messages.ts";
import { MuteDialog } from "./mute-dialog.tsx";
import { MutesTable } from "./mutes-table.tsx";
import { Remedy } from "./remedy.tsx";
import { unmutedFindings, useHealthReport } from "./report.ts";

const hints = { registry: "doctorHint", supernode: "supernodeHint", store: "storeHint" } as const;

export function HealthPage(): ReactNode {
  const t = useText();
  const report = useHealthReport();
  const check = useAction(() => send("GET /system/health", { query: { refresh: true } }), {
    success: t("checked"),
  });
  const checkNow = (
    <Button
      leftSection={<RefreshCw size={16} />}
      loading={check.isPending}
      onClick={() => check.mutate()}
    >
      {t("checkNow")}
    </Button>
  );
  return (
    <>
      <PageHeader title={t("title")} description={t("description")} actions={checkNow} />
      <Stack gap="xl">
        <Loaded query={report}>{(data) => <Report report={data} />}</Loaded>
        <Text size="sm" c="dimmed">
          <Remedy text={t(hints[consolePart ?? "registry"])} />
        </Text>
      </Stack>
    </>
  );
}

function Report({ report }: { readonly report: ApiHealthReport }): ReactNode {
  const t = useText();
  const [muting, setMuting] = useState<ApiHealthFinding | null>(null);
  const titleOf = useCheckTitle(report);
  const muted = report.findings.filter(({ mute }) => mute !== undefined);
  const card = (finding: ApiHealthFinding): ReactNode => (
    <FindingCard
      title={titleOf(finding.check)}
      key={[finding.check, finding.object, finding.registry, finding.since].join("\n")}
      finding={finding}
      onMute={setMuting}
    />
  );
  return (
    <>
      {report.status === "ok" && (
        <Paper withBorder>
          {muted.length > 0 ? (
            <EmptyState icon={BellOff} title={t("allMuted")} hint={t("allMutedHint")} />
          ) : (
            <EmptyState
              icon={CircleCheck}
              title={t("noFindings")}
              hint={t("noFindingsHint", { count: report.checks.length })}
            />
          )}
        </Paper>
      )}
      {(["error", "warning"] as const).map((severity) => {
        const findings = unmutedFindings(report, severity);
        if (findings.length === 0) return null;
        const title = t(severity, { count: findings.length });
        return (
          <Section key={severity} title={title} description={t(`${severity}Hint`)} bare>
            <Stack gap="sm">{findings.map(card)}</Stack>
          </Section>
        );
      })}
      {report.mutes.length > 0 && (
        <Section title={t("muted")} description={t("mutedHint")} bare>
          <Stack gap="sm">
            <MutesTable report={report} />
            {muted.map(card)}
          </Stack>
        </Section>
      )}
      {muting && <MuteDialog finding={muting} onClose={() => setMuting(null)} />}
    </>
  );
}
