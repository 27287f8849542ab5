// The rules of a retention policy.

import { Button, Menu, Switch } from "@mantine/core";
import {
  type ApiRetentionPolicy,
  type ApiRetentionRule,
  retentionRulesMax,
} from "@sampan/registry/schema";
import { CalendarClock, Plus } from "lucide-react";
import { type ReactNode, useState } from "react";
import { useShown } from "../../api/edits.ts";
import { useAction } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { RowMenu } from "../../components/toolbar.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { replaceRule } from "./policy-changes.ts";
import { RuleDialog } from "./rule-dialog.tsx";
import { RuleSummary } from "./rule-summary.tsx";

interface Row {
  readonly rule: ApiRetentionRule;
  readonly number: number;
}

export function Rules({ policy }: { readonly policy: ApiRetentionPolicy }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const {
    project: { name: project },
    can,
  } = useProject();
  // The first rule creates the policy.
  const canChange = can(policy.id === undefined ? "tag-retention:create" : "tag-retention:update");
  const rows = (policy.rules ?? []).map((rule, index) => ({ rule, number: index + 1 }));
  const [editing, setEditing] = useState<{ rule: ApiRetentionRule | null } | null>(null);
  const [deleting, setDeleting] = useState<ApiRetentionRule | null>(null);
  const shown = useShown(policy, editing !== null || deleting !== null);
  const toggle = useAction(
    (rule: ApiRetentionRule) =>
      replaceRule(
        project,
        { shown, isEdit: false },
        { before: rule, after: { ...rule, disabled: !rule.disabled } },
      ),
    { success: common("saved") },
  );
  const columns: (Column<Row> | false)[] = [
    { title: t("rule"), cell: ({ rule }) => <RuleSummary rule={rule} /> },
    {
      title: common("enabled"),
      width: 80,
      cell: ({ rule, number }) => (
        <Switch
          aria-label={t("ruleNumber", { number })}
          checked={!rule.disabled}
          disabled={!canChange || toggle.isPending}
          onChange={() => toggle.mutate(rule)}
        />
      ),
    },
    canChange && {
      title: common("actions"),
      align: "right",
      width: 80,
      cell: ({ rule, number }) => (
        <RowMenu name={t("ruleNumber", { number })}>
          <Menu.Item onClick={() => setEditing({ rule })}>{common("edit")}</Menu.Item>
          <Menu.Item color="red" onClick={() => setDeleting(rule)}>
            {common("delete")}
          </Menu.Item>
        </RowMenu>
      ),
    },
  ];
  const isFull = rows.length >= retentionRulesMax;
  const limit = isFull ? ` ${t("rulesFull", { max: retentionRulesMax })}` : "";
  const add = canChange && (
    <Button
      leftSection={<Plus size={16} />}
      disabled={isFull}
      onClick={() => setEditing({ rule: null })}
    >
      {t("addRule")}
    </Button>
  );
  return (
    <Section bare title={t("rules")} description={t("rulesHint") + limit} actions={add}>
      <LocalTable
        label={t("rules")}
        rows={rows}
        columns={columns}
        rowKey={({ number }) => number}
        empty={<EmptyState icon={CalendarClock} title={t("noRules")} hint={t("noRulesHint")} />}
      />
      {editing && (
        <RuleDialog
          rule={editing.rule}
          save={(after) =>
            replaceRule(project, { shown, isEdit: true }, { before: editing.rule, after })
          }
          onClose={() => setEditing(null)}
        />
      )}
      {deleting && (
        <ConfirmDialog
          title={t("deleteRule")}
          submitLabel={t("deleteRule")}
          submit={() =>
            replaceRule(project, { shown, isEdit: false }, { before: deleting, after: null })
          }
          onClose={() => setDeleting(null)}
        >
          <RuleSummary rule={deleting} />
          <p>{t("deleteRuleWarning")}</p>
        </ConfirmDialog>
      )}
    </Section>
  );
}
