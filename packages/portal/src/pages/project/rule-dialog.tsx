// Adds or edits an immutability rule.

import { Group, NativeSelect, Paper, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ApiImmutableRule } from "@sampan/registry/schema";
import { type ReactNode, use } from "react";
import { useEdited } from "../../api/edits.ts";
import { ProjectContext } from "../../api/session.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { joinPatterns } from "../../components/patterns.ts";
import { RuleMatches } from "../../components/rule-matches.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { apiRule, type RuleValues, ruleValues } from "./immutable-rule.ts";
import { useText } from "./messages.ts";
import { RuleSentence } from "./rule-sentence.tsx";

export interface RuleDialogProps {
  readonly save: (rule: ApiImmutableRule) => Promise<unknown>;
  /** A rule without an id is added. */
  readonly rule: ApiImmutableRule;
  readonly onClose: () => void;
}

export function RuleDialog({ save, rule, onClose }: RuleDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const pattern = (text: string): string | null =>
    joinPatterns(text) === "" ? common("required") : null;
  const form = useForm<RuleValues>({
    initialValues: ruleValues(rule),
    validate: { tags: { pattern }, repositories: { pattern } },
  });
  const isNew = rule.id === undefined;
  const body = useEdited(isNew ? null : rule, { ...rule, ...apiRule(form.values) });
  const project = use(ProjectContext)?.project.name;
  const selections = (field: keyof RuleValues) => {
    const { pattern, mode } = form.values[field];
    return [{ pattern: joinPatterns(pattern), excludes: mode === "Excluding" }];
  };
  const modes = [
    { value: "Matching", label: t("matching") },
    { value: "Excluding", label: t("excluding") },
  ];
  return (
    <FormDialog
      title={t(isNew ? "addRule" : "editRule")}
      size="lg"
      submitLabel={common(isNew ? "add" : "save")}
      success={isNew ? t("ruleAdded") : common("saved")}
      validate={() => !form.validate().hasErrors}
      submit={() => save(body)}
      onClose={onClose}
    >
      {(["tags", "repositories"] as const).map((field) => (
        <TextInput
          key={field}
          label={t(field)}
          description={t(`${field}Hint`)}
          data-autofocus
          autoComplete="off"
          autoCapitalize="none"
          maxLength={255}
          styles={{ wrapper: { flex: 1 } }}
          inputContainer={(input) => (
            <Group gap="xs" wrap="nowrap">
              <NativeSelect
                aria-label={t(`${field}Mode`)}
                mt={5}
                data={modes}
                {...form.getInputProps(`${field}.mode`)}
              />
              {input}
            </Group>
          )}
          {...form.getInputProps(`${field}.pattern`)}
        />
      ))}
      {form.isValid() && (
        <Paper withBorder p="sm" fz="sm">
          <RuleSentence rule={body} />
          {project && (
            <RuleMatches
              project={project}
              rule={{ repositories: selections("repositories"), tags: selections("tags") }}
            />
          )}
        </Paper>
      )}
    </FormDialog>
  );
}
