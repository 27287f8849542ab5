// The rules that make a project's tags immutable.

import { Alert, Button, Menu, Switch } from "@mantine/core";
import type { ApiImmutableRule } from "@sampan/registry/schema";
import { Lock, Plus } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { merge } from "../../api/merge.ts";
import { useAction, usePage } from "../../api/queries.ts";
import { type Condition, ifUnchanged } from "../../api/records.ts";
import { useProject } from "../../api/session.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { RowMenu } from "../../components/toolbar.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { ruleValues } from "./immutable-rule.ts";
import { useText } from "./messages.ts";
import { RuleDialog } from "./rule-dialog.tsx";
import { RuleSentence } from "./rule-sentence.tsx";

const rulesMax = 15;

export function ImmutableTagsPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { project, can } = useProject();
  const params = { project: project.name };
  const [canUpdate, canDelete] = [can("immutable-tag:update"), can("immutable-tag:delete")];
  const rules = usePage("GET /projects/:project/immutabletagrules", {
    params,
    query: { page_size: -1 },
  });
  const [editing, setEditing] = useState<ApiImmutableRule | null>(null);
  const [deleting, setDeleting] = useState<ApiImmutableRule | null>(null);
  const ifRuleUnchanged = (
    seen: { readonly shown: ApiImmutableRule; readonly isEdit?: boolean },
    write: (headers: Condition, current: ApiImmutableRule) => Promise<unknown>,
  ) =>
    ifUnchanged(
      "GET /projects/:project/immutabletagrules",
      {
        params,
        query: { page_size: -1 },
        ...seen,
        part: (all) => all.find(({ id }) => id === seen.shown.id),
      },
      write,
    );
  const update = (shown: ApiImmutableRule, after: ApiImmutableRule, isEdit: boolean) =>
    ifRuleUnchanged({ shown, isEdit }, (headers, current) =>
      send("PUT /projects/:project/immutabletagrules/:rule", {
        params: { ...params, rule: shown.id ?? "" },
        body: merge({ before: shown, after, shown, current }),
        headers,
      }),
    );
  const toggle = useAction(
    (rule: ApiImmutableRule) => update(rule, { ...rule, disabled: !rule.disabled }, false),
    { success: common("saved") },
  );
  const save = (body: ApiImmutableRule) =>
    editing?.id === undefined
      ? send("POST /projects/:project/immutabletagrules", { params, body })
      : update(editing, body, true);
  const isFull = (rules.data?.total ?? 0) >= rulesMax;
  const nameOf = (rule: ApiImmutableRule): string => {
    const { tags, repositories } = ruleValues(rule);
    return `${repositories.pattern}:${tags.pattern}`;
  };
  const columns: (Column<ApiImmutableRule> | false)[] = [
    {
      title: t("rule"),
      cell: (rule) => (
        <>
          <RuleSentence rule={rule} />
          {rule.problem && (
            <Alert color="red" mt="xs" p="xs" className="wrap-anywhere">
              {rule.problem}
            </Alert>
          )}
        </>
      ),
    },
    {
      title: common("enabled"),
      width: 80,
      cell: (rule) => (
        <Switch
          aria-label={`${t("rule")} ${nameOf(rule)}`}
          checked={!rule.disabled}
          disabled={!canUpdate}
          onChange={() => toggle.mutate(rule)}
        />
      ),
    },
    (canUpdate || canDelete) && {
      title: common("actions"),
      align: "right",
      width: 80,
      cell: (rule) => (
        <RowMenu name={nameOf(rule)}>
          {canUpdate && <Menu.Item onClick={() => setEditing(rule)}>{common("edit")}</Menu.Item>}
          {canDelete && (
            <Menu.Item color="red" onClick={() => setDeleting(rule)}>
              {common("delete")}
            </Menu.Item>
          )}
        </RowMenu>
      ),
    },
  ];
  return (
    <Section
      bare
      title={t("rules")}
      description={
        <>
          {t("rulesHint")} {isFull && t("rulesFull", { max: rulesMax })}
        </>
      }
      actions={
        can("immutable-tag:create") && (
          <Button leftSection={<Plus size={16} />} disabled={isFull} onClick={() => setEditing({})}>
            {t("addRule")}
          </Button>
        )
      }
    >
      <DataTable
        label={t("rules")}
        query={rules}
        columns={columns}
        rowKey={(rule) => rule.id ?? 0}
        empty={<EmptyState icon={Lock} title={t("noRules")} hint={t("noRulesHint")} />}
      />
      {editing && <RuleDialog save={save} rule={editing} onClose={() => setEditing(null)} />}
      {deleting && (
        <ConfirmDialog
          title={t("deleteRule")}
          submitLabel={t("deleteRule")}
          success={t("ruleDeleted")}
          submit={() =>
            ifRuleUnchanged({ shown: deleting }, (headers) =>
              send("DELETE /projects/:project/immutabletagrules/:rule", {
                params: { ...params, rule: deleting.id ?? "" },
                headers,
              }),
            )
          }
          onClose={() => setDeleting(null)}
        >
          <RuleSentence rule={deleting} />
          <p>{t("deleteRuleWarning")}</p>
        </ConfirmDialog>
      )}
    </Section>
  );
}
