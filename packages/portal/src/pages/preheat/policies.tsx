// The preheat policies of a project.

import { Anchor, Badge, Button, Menu, Switch, Text } from "@mantine/core";
import { type ApiPreheatPolicy, decodePreheatSettings } from "@sampan/registry/schema";
import { Flame, Plus } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link, useNavigate } from "react-router";
import { send } from "../../api/client.ts";
import { useAction, usePage } from "../../api/queries.ts";
import { deleteRecord, ifUnchanged, switchRecord } from "../../api/records.ts";
import { useProject } from "../../api/session.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { Section } from "../../components/page.tsx";
import { ScheduleText } from "../../components/schedule-input.tsx";
import { EmptyState } from "../../components/states.tsx";
import { RowMenu } from "../../components/toolbar.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { PolicyDialog } from "./policy-dialog.tsx";

export function PreheatPoliciesPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const navigate = useNavigate();
  const { project, can } = useProject();
  const params = { project: project.name };
  const [canUpdate, canDelete] = [can("preheat-policy:update"), can("preheat-policy:delete")];
  // As in Harbor, a run needs only this permission.
  const canRun = can("preheat-policy:read");
  const paramsOf = ({ name }: ApiPreheatPolicy) => ({ ...params, policy: name });
  const policies = usePage("GET /projects/:project/preheat/policies", {
    params,
    query: { page_size: -1 },
  });
  const [editing, setEditing] = useState<Partial<ApiPreheatPolicy> | null>(null);
  const [deleting, setDeleting] = useState<ApiPreheatPolicy | null>(null);
  const seen = (shown: ApiPreheatPolicy) => ({ params: paramsOf(shown), shown });
  const toggle = useAction(
    (policy: ApiPreheatPolicy) =>
      switchRecord("PUT /projects/:project/preheat/policies/:policy", seen(policy), {
        isOn: !policy.enabled,
        fields: { enabled: !policy.enabled },
      }),
    { success: common("saved") },
  );
  const run = useAction(
    (policy: ApiPreheatPolicy) =>
      ifUnchanged("GET /projects/:project/preheat/policies/:policy", seen(policy), (headers) =>
        send("POST /projects/:project/preheat/policies/:policy", {
          params: paramsOf(policy),
          headers,
        }),
      ),
    { success: t("started") },
  );
  const columns: (Column<ApiPreheatPolicy> | false)[] = [
    {
      title: common("name"),
      cell: ({ name }) => (
        <Anchor component={Link} to={name} fw={600} className="wrap-anywhere">
          {name}
        </Anchor>
      ),
    },
    { title: t("images"), visibleFrom: "sm", cell: (policy) => <Images policy={policy} /> },
    {
      title: t("trigger"),
      visibleFrom: "md",
      cell: (policy) => {
        const { trigger, cron } = decodePreheatSettings(policy);
        return trigger === "scheduled" ? <ScheduleText cron={cron} /> : t(trigger);
      },
    },
    { title: t("instance"), visibleFrom: "md", cell: (policy) => policy.provider_name },
    {
      title: common("enabled"),
      cell: (policy) => (
        <Switch
          aria-label={`${common("enabled")}: ${policy.name}`}
          checked={policy.enabled}
          disabled={!canUpdate}
          onChange={() => toggle.mutate(policy)}
        />
      ),
    },
    (canRun || canUpdate || canDelete) && {
      title: common("actions"),
      align: "right",
      cell: (policy) => (
        <RowMenu name={policy.name}>
          {canRun && (
            <Menu.Item
              disabled={!policy.enabled}
              onClick={() => run.mutate(policy, { onSuccess: () => void navigate(policy.name) })}
            >
              {t("run")}
            </Menu.Item>
          )}
          {canUpdate && <Menu.Item onClick={() => setEditing(policy)}>{common("edit")}</Menu.Item>}
          {canDelete && (
            <Menu.Item color="red" onClick={() => setDeleting(policy)}>
              {common("delete")}
            </Menu.Item>
          )}
        </RowMenu>
      ),
    },
  ];
  const add = can("preheat-policy:create") && (
    <Button leftSection={<Plus size={16} />} onClick={() => setEditing({})}>
      {t("addPolicy")}
    </Button>
  );
  return (
    <Section bare title={t("policies")} description={t("policiesHint")} actions={add}>
      <DataTable
        label={t("policies")}
        query={policies}
        columns={columns}
        rowKey={({ id }) => id}
        empty={<EmptyState icon={Flame} title={t("noPolicies")} hint={t("noPoliciesHint")} />}
      />
      {editing && <PolicyDialog policy={editing} onClose={() => setEditing(null)} />}
      {deleting && (
        <ConfirmDialog
          title={t("deletePolicy")}
          submitLabel={t("deletePolicy")}
          submit={() =>
            deleteRecord("DELETE /projects/:project/preheat/policies/:policy", seen(deleting))
          }
          onClose={() => setDeleting(null)}
        >
          {t("deletePolicyWarning", { name: deleting.name })}
        </ConfirmDialog>
      )}
    </Section>
  );
}

function Images({ policy }: { readonly policy: ApiPreheatPolicy }): ReactNode {
  const t = useText();
  const { repository, tag, label, models } = decodePreheatSettings(policy);
  return (
    <>
      <Text span size="sm" ff="monospace" mr="xs" className="wrap-anywhere">
        {repository}:{tag}
      </Text>
      {models && <Badge mr="xs">{t("withModels")}</Badge>}
      {label !== "" && <Badge color="gray">{label}</Badge>}
    </>
  );
}
