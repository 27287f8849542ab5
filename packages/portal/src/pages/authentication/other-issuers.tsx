// Lists the issuer URLs whose accounts cannot sign in, and moves those accounts to the current URL.

import { Alert, Button, Stack } from "@mantine/core";
import type { ApiOidcIssuer, ApiOidcMoveResult } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { request } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { useText } from "./messages.ts";

export function OtherIssuers(): ReactNode {
  const t = useText();
  const issuers = useJson<ApiOidcIssuer[]>("/system/oidc/issuers").data ?? [];
  const [from, setFrom] = useState<string | null>(null);
  const move = async (): Promise<void> => {
    const response = await request("POST", "/system/oidc/move-accounts", { body: { from } });
    const { conflicts }: ApiOidcMoveResult = await response.json();
    const names = conflicts.map((each) => `${each.username} (${each.new_username})`).join(", ");
    if (names !== "") throw new Error(t("moveConflicts", { names }));
  };
  return (
    <>
      {issuers
        .filter(({ current }) => !current)
        .map(({ url, accounts }) => (
          <Alert key={url} color="yellow" className="wrap-anywhere" mb="md">
            <Stack align="start" gap="xs">
              {t("otherIssuer", { url, accounts })}
              <Button variant="default" onClick={() => setFrom(url)}>
                {t("moveAccounts")}
              </Button>
            </Stack>
          </Alert>
        ))}
      {from !== null && (
        <ConfirmDialog
          title={t("moveAccounts")}
          submitLabel={t("moveAccounts")}
          success={t("accountsMoved")}
          submit={move}
          onClose={() => setFrom(null)}
        >
          {t("moveWarning", { url: from })}
        </ConfirmDialog>
      )}
    </>
  );
}
