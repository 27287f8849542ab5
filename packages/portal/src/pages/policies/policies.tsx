// Edits the minimums of all projects and the defaults of new ones, with the forms of a project.

import { Badge, Button, Group, Menu, Stack, Text } from "@mantine/core";
import type {
  ApiImmutableRule,
  ApiRetentionRule,
  ApiSystemPolicy,
  SystemPolicyName,
} from "@sampan/registry/schema";
import { Plus } from "lucide-react";
import { type ReactNode, useState } from "react";
import { useParams } from "react-router";
import { send } from "../../api/client.ts";
import { useShown } from "../../api/edits.ts";
import { ruleContent } from "../../api/merge.ts";
import { useJson } from "../../api/queries.ts";
import { ifUnchanged, saveFields } from "../../api/records.ts";
import { ConfirmDialog, FormDialog } from "../../components/dialogs.tsx";
import { PageHeader, Section } from "../../components/page.tsx";
import {
  isValidSchedule,
  ScheduleInput,
  ScheduleText,
  scheduleOf,
} from "../../components/schedule-input.tsx";
import { Loaded } from "../../components/states.tsx";
import { TabLinks } from "../../components/tab-links.tsx";
import { RowMenu } from "../../components/toolbar.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { RuleDialog as ImmutableDialog } from "../project/rule-dialog.tsx";
import { RuleSentence } from "../project/rule-sentence.tsx";
import { changedRules } from "../retention/policy-changes.ts";
import { RuleDialog as RetentionDialog } from "../retention/rule-dialog.tsx";
import { RuleSummary } from "../retention/rule-summary.tsx";
import { PolicyForm } from "../security/policy/policy-form.tsx";
import { useText } from "./messages.ts";

export function PoliciesPage(): ReactNode {
  const t = useText();
  const name = useParams()["name"] === "defaults" ? "defaults" : "minimums";
  const query = useJson(`GET /system/policies/${name}`);
  const tabs = (["minimums", "defaults"] as const).map((each) => ({
    label: t(each),
    to: `/admin/policies/${each}`,
    isActive: each === name,
  }));
  return (
    <>
      <PageHeader title={t("policies")} />
      <TabLinks label={t("policies")} tabs={tabs} />
      <Loaded key={name} query={query}>
        {(policy) => (
          <Stack gap="lg">
            <Text size="sm">{t(`${name}Hint`)}</Text>
            <PolicyForm system={{ name, policy }} />
            <Rules<ApiImmutableRule>
              name={name}
              field="immutable_rules"
              rules={policy.immutable_rules ?? []}
              Summary={RuleSentence}
              dialog={(props) => <ImmutableDialog {...props} rule={props.rule ?? {}} />}
            />
            <Rules<ApiRetentionRule>
              name={name}
              field="retention_rules"
              rules={policy.retention_rules ?? []}
              Summary={RuleSummary}
              dialog={(props) => <RetentionDialog {...props} />}
            >
              {name === "defaults" && <Schedule stored={policy.retention_schedule ?? ""} />}
            </Rules>
          </Stack>
        )}
      </Loaded>
    </>
  );
}

interface RulesProps<Rule> {
  readonly name: SystemPolicyName;
  readonly field: "immutable_rules" | "retention_rules";
  readonly rules: readonly Rule[];
  readonly Summary: (props: { rule: Rule }) => ReactNode;
  readonly dialog: (props: {
    rule: Rule | null;
    save: (rule: Rule) => Promise<unknown>;
    onClose: () => void;
  }) => ReactNode;
  readonly children?: ReactNode;
}

function Rules<Rule extends { id?: number; disabled?: boolean }>(
  props: RulesProps<Rule>,
): ReactNode {
  const { name, field, rules, Summary } = props;
  const t = useText();
  const common = useCommonText();
  const [open, setOpen] = useState<{ rule: Rule | null; isRemoval?: boolean } | null>(null);
  const onClose = () => setOpen(null);
  const shown = useShown(rules, open !== null);
  function replace(after: Rule | null): Promise<unknown> {
    const rulesIn = (policy: ApiSystemPolicy) => (policy[field] ?? []) as readonly object[];
    const contentOf = (all: readonly object[]) => ({ [field]: all.map(ruleContent) });
    return ifUnchanged(
      `GET /system/policies/${name}`,
      {
        shown: contentOf(shown),
        part: (policy) => contentOf(rulesIn(policy)),
        isEdit: after !== null,
      },
      (headers, _, policy) => {
        const changed = changedRules({ shown, before: open?.rule ?? null, after }, rulesIn(policy));
        return send(`PUT /system/policies/${name}`, { body: { [field]: changed }, headers });
      },
    );
  }
  const add = (
    <Button
      variant="default"
      leftSection={<Plus size={16} />}
      onClick={() => setOpen({ rule: null })}
    >
      {t("addRule")}
    </Button>
  );
  return (
    <Section title={t(field)} description={t(`${name}_${field}`)} actions={add}>
      <Stack gap="sm" fz="sm">
        {rules.length === 0 && t("noRules")}
        {rules.map((rule) => (
          <Group key={rule.id} justify="space-between" wrap="nowrap">
            <Summary rule={rule} />
            {rule.disabled && <Badge color="orange">{common("disabled")}</Badge>}
            <RowMenu name={`${t(field)} ${rule.id}`}>
              <Menu.Item onClick={() => setOpen({ rule })}>{common("edit")}</Menu.Item>
              <Menu.Item color="red" onClick={() => setOpen({ rule, isRemoval: true })}>
                {common("remove")}
              </Menu.Item>
            </RowMenu>
          </Group>
        ))}
        {props.children}
      </Stack>
      {open && !open.isRemoval && props.dialog({ rule: open.rule, save: replace, onClose })}
      {open?.isRemoval && open.rule && (
        <ConfirmDialog
          title={t("removeRule")}
          submitLabel={t("removeRule")}
          submit={() => replace(null)}
          onClose={onClose}
        >
          <Summary rule={open.rule} />
        </ConfirmDialog>
      )}
    </Section>
  );
}

function Schedule({ stored }: { readonly stored: string }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const [schedule, setSchedule] = useState<ReturnType<typeof scheduleOf> | null>(null);
  const shown = useShown({ retention_schedule: stored }, schedule !== null);
  return (
    <Group gap="sm">
      <Button variant="default" size="compact-sm" onClick={() => setSchedule(scheduleOf(stored))}>
        {t("schedule")}
      </Button>
      <ScheduleText cron={stored} />
      {schedule !== null && (
        <FormDialog
          title={t("schedule")}
          submitLabel={common("save")}
          onClose={() => setSchedule(null)}
          validate={() => isValidSchedule(schedule)}
          submit={() =>
            saveFields("PUT /system/policies/defaults", {
              shown,
              body: { retention_schedule: schedule.cron },
            })
          }
        >
          <ScheduleInput value={schedule} onChange={setSchedule} />
        </FormDialog>
      )}
    </Group>
  );
}
