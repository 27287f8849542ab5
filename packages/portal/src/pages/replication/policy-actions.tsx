// What an administrator can do with a policy, in a row of the list and on the policy's page.

import { Button, Menu } from "@mantine/core";
import type { ApiReplicationPolicy } from "@sampan/registry/schema";
import { Play } from "lucide-react";
import { type ReactNode, useState } from "react";
import { useNavigate } from "react-router";
import { send } from "../../api/client.ts";
import { useShown } from "../../api/edits.ts";
import { keyOf, queryClient, useAction } from "../../api/queries.ts";
import { deleteRecord, ifUnchanged, switchRecord } from "../../api/records.ts";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { RowMenu } from "../../components/toolbar.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { PolicyDialog } from "./policy-dialog.tsx";
import { PreviewDialog } from "./preview-dialog.tsx";

export interface PolicyActionsProps {
  readonly policy: ApiReplicationPolicy;
  /** On the policy's own page, the main actions are buttons. */
  readonly isOwnPage?: boolean;
}

export function PolicyActions({ policy, isOwnPage = false }: PolicyActionsProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const navigate = useNavigate();
  const { id, name, enabled } = policy;
  const params = { policy: id };
  const [dialog, setDialog] = useState<"edit" | "preview" | "delete" | null>(null);
  const close = (): void => setDialog(null);
  const seen = { params, shown: useShown(policy, dialog === "delete") };
  const run = useAction(
    () =>
      ifUnchanged("GET /replication/policies/:policy", seen, (headers) =>
        send("POST /replication/executions", { body: { policy_id: id }, headers }),
      ),
    { success: t("runStarted", { name }) },
  );
  const toggle = useAction(
    () =>
      switchRecord("PUT /replication/policies/:policy", seen, {
        isOn: !enabled,
        fields: { enabled: !enabled },
      }),
    { success: t(enabled ? "policyDisabled" : "policyEnabled", { name }) },
  );

  async function remove(): Promise<void> {
    await deleteRecord("DELETE /replication/policies/:policy", seen);
    if (!isOwnPage) return;
    // Otherwise the reload after the action could ask for the deleted policy.
    queryClient.removeQueries({ queryKey: [keyOf("GET /replication/policies/:policy", params)] });
    await navigate("/admin/replication", { replace: true });
  }

  return (
    <>
      {isOwnPage && (
        <>
          <Button variant="default" onClick={() => setDialog("preview")}>
            {t("preview")}
          </Button>
          <Button variant="default" onClick={() => setDialog("edit")}>
            {common("edit")}
          </Button>
          {enabled ? (
            <Button
              leftSection={<Play size={15} />}
              loading={run.isPending}
              onClick={() => run.mutate()}
            >
              {t("run")}
            </Button>
          ) : (
            <Button loading={toggle.isPending} onClick={() => toggle.mutate()}>
              {t("enable")}
            </Button>
          )}
        </>
      )}
      <RowMenu name={name}>
        {!isOwnPage && (
          <>
            {enabled && <Menu.Item onClick={() => run.mutate()}>{t("run")}</Menu.Item>}
            <Menu.Item onClick={() => setDialog("preview")}>{t("preview")}</Menu.Item>
            <Menu.Item onClick={() => setDialog("edit")}>{common("edit")}</Menu.Item>
          </>
        )}
        <Menu.Item onClick={() => toggle.mutate()}>{t(enabled ? "disable" : "enable")}</Menu.Item>
        <Menu.Item color="red" onClick={() => setDialog("delete")}>
          {common("delete")}
        </Menu.Item>
      </RowMenu>
      {dialog === "edit" && <PolicyDialog policy={policy} onClose={close} />}
      {dialog === "preview" && <PreviewDialog policy={policy} onClose={close} />}
      {dialog === "delete" && (
        <ConfirmDialog
          title={t("deletePolicy", { name })}
          submitLabel={common("delete")}
          success={t("policyDeleted", { name })}
          submit={remove}
          onClose={close}
        >
          {t("deleteWarning")}
        </ConfirmDialog>
      )}
    </>
  );
}
