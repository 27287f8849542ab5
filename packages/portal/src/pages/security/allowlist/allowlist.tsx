// Shows the CVE allowlist of a project or of the system.

import { Badge, Button, Group, Stack, Text } from "@mantine/core";
import {
  type AllowlistEntry,
  type ApiCveAllowlist,
  allowlistEntriesOf,
} from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { useShown } from "../../../api/edits.ts";
import { useJson } from "../../../api/queries.ts";
import { useProject } from "../../../api/session.ts";
import { type Column, LocalTable } from "../../../components/data-table.tsx";
import { useListState } from "../../../components/list-state.ts";
import { Section } from "../../../components/page.tsx";
import { Loaded } from "../../../components/states.tsx";
import { useFormats } from "../../../components/values.tsx";
import { usePolicyText } from "../policy-messages.ts";
import { AllowlistDialog } from "./allowlist-dialog.tsx";
import { hasExpired } from "./allowlist-input.ts";
import { useAllowlistText } from "./allowlist-messages.ts";
import {
  changeProjectAllowlist,
  changeSystemAllowlist,
  usesSystemAllowlist,
} from "./allowlist-requests.ts";

export function SystemAllowlistPage(): ReactNode {
  const t = usePolicyText();
  const system = useJson("GET /system/CVEAllowlist");
  const [isEditing, setEditing] = useState(false);
  const shown = useShown(system.data, isEditing);
  return (
    <Loaded query={system}>
      {(allowlist) => (
        <Section
          title={t("allowlist")}
          description={t("systemListHint")}
          actions={
            <Button variant="default" onClick={() => setEditing(true)}>
              {t("editAllowlist")}
            </Button>
          }
        >
          <Entries allowlist={allowlist} />
          {isEditing && (
            <AllowlistDialog
              allowlist={allowlist}
              save={async (body) => body && changeSystemAllowlist(shown, body)}
              onClose={() => setEditing(false)}
            />
          )}
        </Section>
      )}
    </Loaded>
  );
}

export function ProjectAllowlist(): ReactNode {
  const t = usePolicyText();
  const { project, can } = useProject();
  const [isEditing, setEditing] = useState(false);
  const shown = useShown(project, isEditing);
  const usesSystem = usesSystemAllowlist(project);
  const system = useJson("GET /system/CVEAllowlist", { enabled: usesSystem });
  const own = project.cve_allowlist ?? {};
  return (
    <Section
      title={t("allowlist")}
      description={t(usesSystem ? "usesSystemList" : "usesOwnList")}
      actions={
        can("project:update") && (
          <Button variant="default" onClick={() => setEditing(true)}>
            {t("editAllowlist")}
          </Button>
        )
      }
    >
      {usesSystem ? (
        <Loaded query={system}>{(allowlist) => <Entries allowlist={allowlist} />}</Loaded>
      ) : (
        <Entries allowlist={own} />
      )}
      {isEditing && (
        <AllowlistDialog
          allowlist={own}
          usesSystem={usesSystem}
          save={(change) => changeProjectAllowlist(shown, change)}
          onClose={() => setEditing(false)}
        />
      )}
    </Section>
  );
}

function Entries({ allowlist }: { allowlist: ApiCveAllowlist }): ReactNode {
  const t = usePolicyText();
  const format = useFormats();
  const text = useAllowlistText();
  const list = useListState({ prefix: "allowlist_" });
  const items = allowlistEntriesOf(allowlist);
  if (items.length === 0) return <Text size="sm">{t("emptyAllowlist")}</Text>;
  const expiry = allowlist.expires_at ? new Date(allowlist.expires_at * 1000) : null;
  const isExpired = expiry !== null && expiry.getTime() <= Date.now();
  const columns: Column<AllowlistEntry>[] = [
    {
      title: t("ids"),
      cell: ({ id, reason, expiresS }) => (
        <div className="wrap-anywhere">
          <Group gap={6} fw={500}>
            {id}
            {(isExpired || hasExpired(expiresS)) && <Badge color="gray">{text("expired")}</Badge>}
          </Group>
          <Text size="xs" c="dimmed">
            {reason}
          </Text>
        </div>
      ),
    },
    {
      title: text("expires"),
      width: "35%",
      cell: ({ expiresS }) =>
        expiresS === null ? "—" : format.dateTime(new Date(expiresS * 1000)),
    },
  ];
  return (
    <Stack gap="sm">
      <LocalTable
        label={t("allowlist")}
        columns={columns}
        rows={items}
        rowKey={({ id }) => id}
        list={list}
        empty={null}
      />
      <Text size="sm" c={isExpired ? "red" : "dimmed"}>
        {expiry === null
          ? t("neverExpires")
          : t(isExpired ? "expiredAt" : "expiresAt", { time: format.dateTime(expiry) })}
      </Text>
    </Stack>
  );
}
