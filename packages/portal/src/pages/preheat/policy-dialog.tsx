// Adds or edits a preheat policy.

import { Checkbox, NativeSelect, SimpleGrid, TextInput } from "@mantine/core";
import { matches, useForm } from "@mantine/form";
import {
  type ApiPreheatPolicy,
  builtInPreheatVendor,
  decodePreheatSettings,
  encodePreheatSettings,
  preheatScopes,
} from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { saveRecord } from "../../api/records.ts";
import { useProject } from "../../api/session.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { joinPatterns } from "../../components/patterns.ts";
import { RuleMatches } from "../../components/rule-matches.tsx";
import { isValidSchedule, ScheduleInput, scheduleOf } from "../../components/schedule-input.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

export interface PolicyDialogProps {
  /** A policy without an id is added. */
  readonly policy: Partial<ApiPreheatPolicy>;
  readonly onClose: () => void;
}

const triggers = ["manual", "event_based", "scheduled"] as const;

export function PolicyDialog({ policy, onClose }: PolicyDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const project = useProject().project.name;
  const providers =
    useJson("GET /projects/:project/preheat/providers", { params: { project } }).data ?? [];
  const isNew = policy.id === undefined;
  const stored = decodePreheatSettings(policy);
  const form = useForm({
    initialValues: {
      ...stored,
      name: policy.name ?? "",
      description: policy.description ?? "",
      scope: isNew ? "all_peers" : stored.scope,
      instance: String(policy.provider_id ?? ""),
      schedule: scheduleOf(stored.cron || "0 0 0 * * *"),
    },
    validate: { name: matches(/^\s*[a-z\d]+(?:[._-][a-z\d]+)*\s*$/i, t("nameRule")) },
  });
  const { values } = form;
  const chosen =
    providers.find(({ id }) => String(id) === values.instance) ??
    providers.find((each) => each.default && each.enabled) ??
    providers.find((each) => each.enabled) ??
    providers[0];
  const hasZone = chosen?.provider.startsWith(builtInPreheatVendor) && !/seed/.test(values.scope);
  const isScheduled = values.trigger === "scheduled";
  const bodyOf = (each: typeof values) => ({
    name: each.name.trim(),
    description: each.description,
    ...encodePreheatSettings({
      ...each,
      repository: joinPatterns(each.repository),
      tag: joinPatterns(each.tag),
      cron: each.schedule.cron,
      zone: each.zone.trim(),
    }),
  });
  const before = { ...bodyOf(form.getInitialValues()), provider_id: policy.provider_id };
  const after = {
    ...bodyOf({ ...values, zone: hasZone || chosen === undefined ? values.zone : "" }),
    provider_id: chosen?.id ?? policy.provider_id,
  };
  const selections = (text: string) => [{ pattern: joinPatterns(text), excludes: false }];
  const input = (field: "repository" | "tag" | "label" | "zone") => (
    <TextInput
      label={t(field)}
      description={t(`${field}Hint`)}
      autoCapitalize="none"
      maxLength={255}
      {...form.getInputProps(field)}
    />
  );
  return (
    <FormDialog
      title={t(isNew ? "addPolicy" : "editPolicy")}
      size="lg"
      submitLabel={common(isNew ? "add" : "save")}
      success={common("saved")}
      validate={() =>
        !form.validate().hasErrors && (!isScheduled || isValidSchedule(values.schedule))
      }
      submit={() =>
        isNew
          ? send("POST /projects/:project/preheat/policies", {
              params: { project },
              body: { ...after, enabled: true },
            })
          : saveRecord("PUT /projects/:project/preheat/policies/:policy", {
              params: { project, policy: policy.name ?? "" },
              shown: policy,
              before,
              after,
            })
      }
      onClose={onClose}
    >
      <TextInput label={common("name")} data-autofocus required {...form.getInputProps("name")} />
      <TextInput label={common("description")} {...form.getInputProps("description")} />
      <SimpleGrid cols={{ base: 1, sm: 2 }}>
        {input("repository")}
        {input("tag")}
      </SimpleGrid>
      <RuleMatches
        project={project}
        rule={{ repositories: selections(values.repository), tags: selections(values.tag) }}
      />
      {input("label")}
      <Checkbox
        label={t("models")}
        description={t("modelsHint")}
        {...form.getInputProps("models", { type: "checkbox" })}
      />
      <NativeSelect
        label={t("trigger")}
        data={triggers.map((value) => ({ value, label: t(value) }))}
        {...form.getInputProps("trigger")}
      />
      {isScheduled && (
        <ScheduleInput
          required
          value={values.schedule}
          onChange={(schedule) => form.setFieldValue("schedule", schedule)}
        />
      )}
      <SimpleGrid cols={{ base: 1, sm: 2 }}>
        <NativeSelect
          label={t("instance")}
          data={providers.map(({ id, provider, enabled }) => ({
            value: String(id),
            label: provider.replace(/^\S+ /, "") + (enabled ? "" : ` (${common("disabled")})`),
          }))}
          {...form.getInputProps("instance")}
          value={String(chosen?.id ?? "")}
        />
        <NativeSelect
          label={t("scope")}
          data={[
            ...preheatScopes.map((value) => ({ value, label: t(value) })),
            { value: "", label: t("scopeDefault") },
          ]}
          {...form.getInputProps("scope")}
        />
      </SimpleGrid>
      {hasZone && input("zone")}
    </FormDialog>
  );
}
