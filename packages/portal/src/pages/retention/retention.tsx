// The retention tab of a project: its rules, its settings and its executions.

import { Button, Group, Stack, Text } from "@mantine/core";
import { type ApiRetentionPolicy, emptyRetentionPolicy } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { useJson } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { Section } from "../../components/page.tsx";
import { ScheduleText } from "../../components/schedule-input.tsx";
import { Loaded } from "../../components/states.tsx";
import { Time } from "../../components/values.tsx";
import { Executions } from "./executions.tsx";
import { useText } from "./messages.ts";
import { Rules } from "./rules.tsx";
import { SettingsDialog } from "./settings-dialog.tsx";

export function RetentionPage(): ReactNode {
  const { project, can } = useProject();
  const id = project.metadata["retention_id"] ?? "";
  const stored = useJson("GET /retentions/:policy", { params: { policy: id }, enabled: id !== "" });
  if (id === "") return <Rules policy={emptyRetentionPolicy(project.project_id)} />;
  return (
    <Loaded query={stored}>
      {(policy) => (
        <Stack gap="xl">
          <Rules policy={policy} />
          <Settings policy={policy} />
          {can("tag-retention:list") && <Executions policy={policy} />}
        </Stack>
      )}
    </Loaded>
  );
}

function Settings({ policy }: { readonly policy: ApiRetentionPolicy }): ReactNode {
  const t = useText();
  const [isEditing, setEditing] = useState(false);
  const { cron, next_scheduled_time: next } = policy.trigger?.settings ?? {};
  const edit = useProject().can("tag-retention:update") && (
    <Button variant="default" onClick={() => setEditing(true)}>
      {t("editSettings")}
    </Button>
  );
  return (
    <Section title={t("settings")} actions={edit}>
      <Group gap="xl" align="flex-start">
        <Setting label={t("schedule")}>
          <ScheduleText cron={cron} />
        </Setting>
        {cron && next && (
          <Setting label={t("next")}>
            <Time value={next} />
          </Setting>
        )}
        <Setting label={t("unit")}>{t(policy.unit ?? "artifact")}</Setting>
      </Group>
      {isEditing && <SettingsDialog policy={policy} onClose={() => setEditing(false)} />}
    </Section>
  );
}

function Setting({ label, children }: { label: string; children: ReactNode }): ReactNode {
  return (
    <div>
      <Text size="xs" c="dimmed">
        {label}
      </Text>
      <Text size="sm">{children}</Text>
    </div>
  );
}
