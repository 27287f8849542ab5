// Lists a user's access tokens, so that an administrator can revoke them.

import { Button, Text } from "@mantine/core";
import type { ApiAccessToken, ApiUser } from "@sampan/registry/schema";
import { KeyRound } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { usePage } from "../../api/queries.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog, Dialog } from "../../components/dialogs.tsx";
import { EmptyState } from "../../components/states.tsx";
import { Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

export function UserTokensDialog({
  user,
  onClose,
}: {
  user: ApiUser;
  onClose: () => void;
}): ReactNode {
  const t = useText();
  const common = useCommonText();
  const params = { user: user.user_id };
  const tokens = usePage("GET /users/:user/tokens", { params, query: { page_size: -1 } });
  const [revoking, setRevoking] = useState<ApiAccessToken | null>(null);
  if (revoking) {
    return (
      <ConfirmDialog
        title={t("revokeToken")}
        submitLabel={t("revokeToken")}
        success={t("tokenRevoked")}
        submit={() =>
          send("DELETE /users/:user/tokens/:token", { params: { ...params, token: revoking.id } })
        }
        onClose={() => setRevoking(null)}
      >
        {t("revokeTokenWarning", { name: revoking.name })}
      </ConfirmDialog>
    );
  }
  const columns: Column<ApiAccessToken>[] = [
    {
      title: common("name"),
      cell: ({ name }) => (
        <Text inherit fw={600} className="wrap-anywhere">
          {name}
        </Text>
      ),
    },
    {
      title: t("access"),
      visibleFrom: "sm",
      cell: (token) => (
        <>
          {t(token.read_only ? "readOnly" : "readWrite")}
          <Text size="xs" c="dimmed">
            {token.projects?.join(", ") ?? t("allProjects")}
          </Text>
        </>
      ),
    },
    {
      title: t("lastUsed"),
      visibleFrom: "sm",
      cell: (token) => <Time value={token.last_used_at} />,
    },
    {
      title: t("expires"),
      cell: (token) => (token.expires_at ? <Time value={token.expires_at} /> : t("neverExpires")),
    },
    {
      title: common("actions"),
      align: "right",
      cell: (token) => (
        <Button variant="default" size="xs" onClick={() => setRevoking(token)}>
          {t("revoke")}
        </Button>
      ),
    },
  ];
  return (
    <Dialog title={t("tokensOf", { name: user.username })} size="xl" onClose={onClose}>
      <DataTable
        label={t("tokens")}
        query={tokens}
        columns={columns}
        rowKey={(token) => token.id}
        empty={<EmptyState icon={KeyRound} title={t("noTokens")} hint={t("noTokensHint")} />}
      />
    </Dialog>
  );
}
