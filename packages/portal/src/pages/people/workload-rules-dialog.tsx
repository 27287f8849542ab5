// Lists the workload identity rules of a robot.

import { Button, Group, Stack, Text } from "@mantine/core";
import type { ApiRobot, ApiWorkloadRule } from "@sampan/registry/schema";
import { KeyRound } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { usePage } from "../../api/queries.ts";
import { ifUnchanged } from "../../api/records.ts";
import { useCan } from "../../api/session.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog, Dialog } from "../../components/dialogs.tsx";
import { EmptyState } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { claimLines } from "./workload-form.ts";
import { useWorkloadText } from "./workload-messages.ts";
import { WorkloadRuleDialog } from "./workload-rule-dialog.tsx";

type Step =
  | { readonly type: "form"; readonly rule: ApiWorkloadRule | null }
  | { readonly type: "delete"; readonly rule: ApiWorkloadRule };

export function WorkloadRulesDialog(props: { robot: ApiRobot; onClose: () => void }): ReactNode {
  const { robot, onClose } = props;
  const t = useWorkloadText();
  const common = useCommonText();
  const params = { robot: robot.id };
  const rules = usePage("GET /robots/:robot/workload-identities", { params });
  const [step, setStep] = useState<Step | null>(null);
  const canUpdate = useCan()("robot:update");
  const back = (): void => setStep(null);
  if (step?.type === "form") {
    const names = rules.data?.rows.map(({ name }) => name) ?? [];
    return <WorkloadRuleDialog robot={robot} rule={step.rule} takenNames={names} onClose={back} />;
  }
  if (step?.type === "delete") {
    return (
      <ConfirmDialog
        title={t("deleteRule")}
        submitLabel={t("deleteRule")}
        success={t("deleted")}
        submit={() =>
          ifUnchanged(
            "GET /robots/:robot/workload-identities",
            {
              params,
              shown: step.rule,
              part: (all) => all.find(({ name }) => name === step.rule.name),
            },
            (headers) =>
              send("DELETE /robots/:robot/workload-identities/:rule", {
                params: { ...params, rule: step.rule.name },
                headers,
              }),
          )
        }
        onClose={back}
      >
        {t("deleteWarning", { name: step.rule.name })}
      </ConfirmDialog>
    );
  }
  const columns: (Column<ApiWorkloadRule> | false)[] = [
    { title: common("name"), cell: (rule) => <Lines lines={[rule.name]} /> },
    { title: t("issuer"), visibleFrom: "sm", cell: (rule) => <Lines lines={[rule.issuer]} /> },
    { title: t("claims"), cell: (rule) => <Lines lines={claimLines(rule.claims)} /> },
    canUpdate && {
      title: common("actions"),
      align: "right",
      cell: (rule) => (
        <Group gap="xs" justify="flex-end" wrap="nowrap">
          <Button variant="default" size="xs" onClick={() => setStep({ type: "form", rule })}>
            {common("edit")}
          </Button>
          <Button variant="default" size="xs" onClick={() => setStep({ type: "delete", rule })}>
            {common("delete")}
          </Button>
        </Group>
      ),
    },
  ];
  return (
    <Dialog title={t("titleOf", { name: robot.name })} size="xl" onClose={onClose}>
      <Stack>
        <Text size="sm">{t("hint")}</Text>
        <DataTable
          label={t("title")}
          query={rules}
          columns={columns}
          rowKey={(rule) => rule.name}
          empty={<EmptyState icon={KeyRound} title={t("noRules")} hint={t("noRulesHint")} />}
        />
        {canUpdate && (
          <Group justify="flex-end">
            <Button disabled={!rules.data} onClick={() => setStep({ type: "form", rule: null })}>
              {t("newRule")}
            </Button>
          </Group>
        )}
      </Stack>
    </Dialog>
  );
}

function Lines({ lines }: { lines: readonly string[] }): ReactNode {
  return [...new Set(lines)].map((line) => (
    <div key={line} className="wrap-anywhere">
      {line}
    </div>
  ));
}
