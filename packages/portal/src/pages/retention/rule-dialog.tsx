// Adds or edits a retention rule.

import {
  Checkbox,
  Group,
  NativeSelect,
  Paper,
  SimpleGrid,
  TagsInput,
  TextInput,
} from "@mantine/core";
import { useForm } from "@mantine/form";
import {
  type ApiRetentionRule,
  decodeRetentionRule,
  encodeRetentionRule,
  type RetentionSelection,
  type RetentionTemplate,
  readsVersions,
  retentionTemplates,
} from "@sampan/registry/schema";
import { type ReactNode, use } from "react";
import { useEdited } from "../../api/edits.ts";
import { useJson } from "../../api/queries.ts";
import { ProjectContext } from "../../api/session.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { joinPatterns } from "../../components/patterns.ts";
import { RuleMatches } from "../../components/rule-matches.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { RuleSummary } from "./rule-summary.tsx";

export interface RuleDialogProps {
  /** Null adds a rule. */
  readonly rule: ApiRetentionRule | null;
  readonly save: (rule: ApiRetentionRule) => Promise<unknown>;
  readonly onClose: () => void;
}

const offeredTemplates: readonly RetentionTemplate[] = [
  "latestPushedK",
  "latestPulledN",
  "latestActiveK",
  "latestVersionK",
  "nDaysSinceLastPush",
  "nDaysSinceLastPull",
  "always",
];

export function RuleDialog({ rule, save, onClose }: RuleDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { name: project = "", project_id } = use(ProjectContext)?.project ?? {};
  const labels = [
    useJson("GET /labels", {
      query: { scope: "p", project_id, page_size: 100 },
      enabled: project !== "",
    }),
    useJson("GET /labels", { query: { scope: "g", page_size: 100 } }),
  ].flatMap(({ data = [] }) => data.map(({ name }) => name));
  const stored = rule
    ? decodeRetentionRule(rule)
    : { ...decodeRetentionRule({ template: "latestPushedK" }), amount: 10, untagged: false };
  const pattern = (text: string) => (joinPatterns(text) === "" ? common("required") : null);
  const form = useForm({
    initialValues: {
      ...stored,
      amount: stored.template === "always" ? "10" : String(stored.amount),
      repositories: [...stored.repositories],
      tags: [...stored.tags],
      labels: rule?.labels ?? [],
      excludeLabels: rule?.exclude_labels ?? [],
      expiry: rule?.expiry ?? false,
      isStrict: rule?.versions === "strict",
    },
    validate: {
      amount: (text, { template }) =>
        template === "always" || /^\s*\d{1,9}\s*$/.test(text) ? null : t("amountInvalid"),
      repositories: { pattern },
      tags: { pattern },
    },
  });
  const { values } = form;
  const joined = (each: RetentionSelection) => ({ ...each, pattern: joinPatterns(each.pattern) });
  const edited = useEdited(rule, {
    ...rule,
    ...encodeRetentionRule({
      ...values,
      amount: Number(values.amount),
      versions: values.isStrict ? "strict" : "loose",
      repositories: values.repositories.map(joined),
      tags: values.tags.map(joined),
    }),
  });
  const unit = retentionTemplates[values.template];
  const templates = [...new Set([...offeredTemplates, stored.template])];
  const selection = (field: "repositories" | "tags", index: number, excludes: boolean) => (
    <Group key={`${field}${index}`} gap="xs" wrap="nowrap" align="flex-start">
      <NativeSelect
        label={t(field)}
        flex="0 0 8.5rem"
        data={(["matching", "excluding"] as const).map((value) => ({ value, label: t(value) }))}
        value={excludes ? "excluding" : "matching"}
        onChange={({ currentTarget }) =>
          form.setFieldValue(`${field}.${index}.excludes`, currentTarget.value === "excluding")
        }
      />
      <TextInput
        label={t(`${field}Pattern`)}
        description={t(`${field}Hint`)}
        inputWrapperOrder={["label", "input", "description", "error"]}
        flex={1}
        autoCapitalize="none"
        maxLength={255}
        {...form.getInputProps(`${field}.${index}.pattern`)}
      />
    </Group>
  );
  return (
    <FormDialog
      title={t(rule ? "editRule" : "addRule")}
      size="lg"
      submitLabel={common(rule ? "save" : "add")}
      success={common("saved")}
      validate={() => !form.validate().hasErrors}
      submit={() => save(edited)}
      onClose={onClose}
    >
      <Group gap="xs" wrap="nowrap" align="flex-start">
        <NativeSelect
          label={t("retain")}
          flex={1}
          data-autofocus
          description={values.template === "latestVersionK" && t("versionsHint")}
          inputWrapperOrder={["label", "input", "description"]}
          data={templates.map((value) => ({ value, label: t(value) }))}
          {...form.getInputProps("template")}
        />
        {unit && (
          <TextInput
            label={t(unit)}
            w={110}
            inputMode="numeric"
            {...form.getInputProps("amount")}
          />
        )}
      </Group>
      {(["repositories", "tags"] as const).flatMap((field) =>
        values[field].map(({ excludes }, index) => selection(field, index, excludes)),
      )}
      {readsVersions(decodeRetentionRule(edited)) && (
        <Checkbox
          label={t("strictVersions")}
          description={t("strictVersionsHint")}
          {...form.getInputProps("isStrict", { type: "checkbox" })}
        />
      )}
      {project && (
        <>
          <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">
            {(["labels", "excludeLabels"] as const).map((field) => (
              <TagsInput
                key={field}
                label={t(field)}
                description={t(`${field}Hint`)}
                inputWrapperOrder={["label", "input", "description"]}
                data={[...new Set(labels)]}
                maxTags={8}
                maxLength={128}
                {...form.getInputProps(field)}
              />
            ))}
          </SimpleGrid>
          <Checkbox
            label={t("expiry")}
            description={t("expiryHint")}
            {...form.getInputProps("expiry", { type: "checkbox" })}
          />
        </>
      )}
      <Checkbox
        label={t("untagged")}
        description={t("untaggedHint")}
        {...form.getInputProps("untagged", { type: "checkbox" })}
      />
      {form.isValid() && (
        <Paper withBorder p="sm">
          <RuleSummary rule={edited} />
          {project && <RuleMatches project={project} rule={decodeRetentionRule(edited)} />}
        </Paper>
      )}
    </FormDialog>
  );
}
