// Creates or edits a replication policy.

import { Checkbox, NativeSelect, SimpleGrid, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ApiRegistry, ApiReplicationPolicy } from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useEdit, useShown } from "../../api/edits.ts";
import { saveRecord } from "../../api/records.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { isValidSchedule, ScheduleInput } from "../../components/schedule-input.tsx";
import { ErrorAlert } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { DestinationFields, FilterFields, OptionFields } from "./policy-fields.tsx";
import { type PolicyForm, policyFormOf, policyRequest } from "./policy-form.ts";

export interface PolicyDialogProps {
  /** Omitted for a new policy. */
  readonly policy?: ApiReplicationPolicy;
  readonly onClose: () => void;
}

export function PolicyDialog({ policy, onClose }: PolicyDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { data: registries = [], error } = useQuery({
    queryKey: ["all-registries"],
    queryFn: listAllRegistries,
  });
  const required = (value: string): string | null => (value.trim() ? null : common("required"));
  const form = useForm<PolicyForm>({
    initialValues: policyFormOf(policy),
    validate: {
      name: required,
      registryId: required,
      schedule: (schedule, { trigger }) =>
        trigger === "scheduled" && !isValidSchedule(schedule) ? common("required") : null,
    },
  });
  const { direction, trigger, registryId } = form.values;
  const isPush = direction === "push";
  const remote = registries.find(({ id }) => String(id) === registryId);
  form.watch("direction", ({ value }) => {
    if (value === "pull" && trigger === "event_based") form.setFieldValue("trigger", "manual");
  });

  const body = policyRequest(form.values, useShown(policy));
  const edit = useEdit(policy, body);

  function submit(): Promise<unknown> {
    return policy
      ? saveRecord("PUT /replication/policies/:policy", { params: { policy: policy.id }, ...edit })
      : send("POST /replication/policies", { body });
  }

  function validate(): boolean {
    const [first] = Object.keys(form.validate().errors);
    // The form is taller than most windows, so the invalid field may be out of sight.
    if (first !== undefined) form.getInputNode(first)?.focus();
    return first === undefined;
  }

  return (
    <FormDialog
      title={policy ? t("editPolicy", { name: policy.name }) : t("newPolicy")}
      size="xl"
      submitLabel={common(policy ? "save" : "create")}
      success={common("saved")}
      validate={validate}
      submit={submit}
      onClose={onClose}
    >
      <ErrorAlert error={error} title={common("loadFailed")} />
      <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">
        <TextInput
          label={common("name")}
          required
          maxLength={255}
          data-autofocus
          {...form.getInputProps("name")}
        />
        <TextInput
          label={common("description")}
          maxLength={1024}
          {...form.getInputProps("description")}
        />
        <NativeSelect
          label={t("direction")}
          data={(["push", "pull"] as const).map((value) => ({ value, label: t(value) }))}
          {...form.getInputProps("direction")}
        />
        <NativeSelect
          label={t(isPush ? "destinationRegistry" : "sourceRegistry")}
          required
          data={[
            { value: "", label: t("chooseRegistry") },
            ...registries.map(({ id, name, url }) => ({
              value: String(id),
              label: `${name} (${url})`,
            })),
          ]}
          {...form.getInputProps("registryId")}
        />
        <NativeSelect
          label={t("trigger")}
          description={t(`${trigger}Hint`)}
          inputWrapperOrder={["label", "input", "description"]}
          data={[
            { value: "manual", label: t("manual") },
            { value: "event_based", label: t("event_based"), disabled: !isPush },
            { value: "scheduled", label: t("scheduled") },
          ]}
          {...form.getInputProps("trigger")}
        />
        {trigger === "scheduled" && (
          <ScheduleInput
            required
            value={form.values.schedule}
            onChange={(schedule) => form.setFieldValue("schedule", schedule)}
          />
        )}
      </SimpleGrid>
      <FilterFields form={form} hasLabels={isPush || remote?.type === "harbor"} />
      <DestinationFields form={form} />
      <OptionFields form={form} />
      <Checkbox
        label={common("enabled")}
        description={t("enabledHint")}
        {...form.getInputProps("enabled", { type: "checkbox" })}
      />
    </FormDialog>
  );
}

async function listAllRegistries(): Promise<ApiRegistry[]> {
  const all: ApiRegistry[] = [];
  const size = 100;
  for (let page = 1; all.length === (page - 1) * size; page++) {
    const query = { page, page_size: size, sort: "name" };
    all.push(...(await send("GET /registries", { query })));
  }
  return all;
}
