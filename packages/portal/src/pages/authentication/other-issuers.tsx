// Lists the issuer URLs whose accounts cannot sign in, and moves those accounts to the current URL.

import { Alert, Button, Stack } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { useText } from "./messages.ts";

export function OtherIssuers(): ReactNode {
  const t = useText();
  const issuers = useJson("GET /system/oidc/issuers").data ?? [];
  const [from, setFrom] = useState<string | null>(null);
  const move = async (from: string): Promise<void> => {
    const { conflicts } = await send("POST /system/oidc/move-accounts", { body: { from } });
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
          submit={() => move(from)}
          onClose={() => setFrom(null)}
        >
          {t("moveWarning", { url: from })}
        </ConfirmDialog>
      )}
    </>
  );
}
