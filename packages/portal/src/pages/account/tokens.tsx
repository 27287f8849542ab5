// The user's personal access tokens.

import { Badge, Button, Text } from "@mantine/core";
import type { ApiAccessToken } from "@sampan/registry/schema";
import { KeyRound, Plus } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { usePage } from "../../api/queries.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { NewTokenDialog } from "./new-token.tsx";

const dayMs = 86_400_000;

export function TokensPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState();
  const tokens = usePage("GET /users/current/tokens", { query: list.query });
  const [isCreating, setCreating] = useState(false);
  const [revoked, setRevoked] = useState<ApiAccessToken | null>(null);
  const columns: Column<ApiAccessToken>[] = [
    {
      title: common("name"),
      cell: ({ name, description }) => (
        <div className="wrap-anywhere">
          <Text inherit fw={500}>
            {name}
          </Text>
          <Text size="xs" c="dimmed">
            {description}
          </Text>
        </div>
      ),
    },
    {
      title: t("access"),
      visibleFrom: "sm",
      cell: (token) => (
        <div className="wrap-anywhere">
          {t(token.read_only ? "readOnly" : "readWrite")}
          <Text size="xs" c="dimmed">
            {token.projects?.join(", ") ?? t("allProjects")}
          </Text>
        </div>
      ),
    },
    { title: common("created"), visibleFrom: "md", cell: (it) => <Time value={it.created_at} /> },
    { title: t("lastUsed"), visibleFrom: "sm", cell: (it) => <Time value={it.last_used_at} /> },
    { title: t("expires"), cell: (token) => <Expiry time={token.expires_at} /> },
    {
      title: common("actions"),
      align: "right",
      cell: (token) => (
        <Button
          variant="default"
          size="compact-sm"
          aria-label={t("revokeNamed", { name: token.name })}
          onClick={() => setRevoked(token)}
        >
          {t("revoke")}
        </Button>
      ),
    },
  ];
  return (
    <Section
      bare
      title={t("tokens")}
      description={t("tokensHint")}
      actions={
        <Button leftSection={<Plus size={16} />} onClick={() => setCreating(true)}>
          {t("newToken")}
        </Button>
      }
    >
      <DataTable
        label={t("tokens")}
        query={tokens}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={<EmptyState icon={KeyRound} title={t("noTokens")} hint={t("noTokensHint")} />}
      />
      {isCreating && <NewTokenDialog onClose={() => setCreating(false)} />}
      {revoked && (
        <ConfirmDialog
          title={t("revokeToken")}
          submitLabel={t("revoke")}
          submit={() =>
            send("DELETE /users/current/tokens/:token", { params: { token: revoked.id } })
          }
          success={t("tokenRevoked")}
          onClose={() => setRevoked(null)}
        >
          {t("revokeWarning", { name: revoked.name })}
        </ConfirmDialog>
      )}
    </Section>
  );
}

function Expiry({ time }: { readonly time: string | null }): ReactNode {
  const t = useText();
  const { dateTime } = useFormats();
  if (time === null) return t("noExpiry");
  const days = (Date.parse(time) - Date.now()) / dayMs;
  if (days <= 0) return <Badge color="red">{t("expired")}</Badge>;
  if (days < 1) return <Time value={time} />;
  return (
    <time dateTime={time} title={dateTime(new Date(time))} className="nowrap">
      {t("inDays", { count: Math.round(days) })}
    </time>
  );
}
