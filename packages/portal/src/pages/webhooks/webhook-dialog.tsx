// Adds or edits a webhook.

import { Button, Checkbox, Group, SimpleGrid, TextInput } from "@mantine/core";
import { isNotEmpty, useForm } from "@mantine/form";
import { type ApiWebhookPolicy, webhookTargetsMax } from "@sampan/registry/schema";
import { Plus } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useEdit } from "../../api/edits.ts";
import { saveRecord } from "../../api/records.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { isValidTarget, TargetFields } from "./target-fields.tsx";
import { apiTarget, targetValues } from "./target-form.ts";
import { useWebhookScope } from "./webhook-parts.tsx";

export interface WebhookDialogProps {
  /** A webhook without an id is added. */
  readonly webhook: Partial<ApiWebhookPolicy>;
  readonly onClose: () => void;
}

export function WebhookDialog({ webhook, onClose }: WebhookDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { route, params, eventTypes } = useWebhookScope();
  const isNew = webhook.id === undefined;
  const form = useForm({
    initialValues: {
      name: webhook.name ?? "",
      description: webhook.description ?? "",
      event_types: [...(webhook.event_types ?? ["PUSH_ARTIFACT"])],
    },
    validate: {
      name: isNotEmpty(common("required")),
      event_types: isNotEmpty(t("eventsRequired")),
    },
  });
  const [targets, setTargets] = useState(
    () => webhook.targets?.map(targetValues) ?? [targetValues()],
  );
  const [showsErrors, setShowsErrors] = useState(false);
  const validate = (): boolean => {
    setShowsErrors(true);
    return !form.validate().hasErrors && targets.every(isValidTarget);
  };
  const body = {
    ...form.values,
    name: form.values.name.trim(),
    targets: targets.map(apiTarget),
  };
  const edit = useEdit(webhook, body);
  return (
    <FormDialog
      title={t(isNew ? "addWebhook" : "editWebhook")}
      size="xl"
      submitLabel={common(isNew ? "add" : "save")}
      success={common("saved")}
      validate={validate}
      submit={() =>
        webhook.id === undefined
          ? send(`POST ${route}/webhook/policies`, { params, body: { ...body, enabled: true } })
          : saveRecord(`PUT ${route}/webhook/policies/:policy`, {
              params: { ...params, policy: webhook.id },
              ...edit,
            })
      }
      onClose={onClose}
    >
      <SimpleGrid cols={{ base: 1, sm: 2 }}>
        <TextInput
          label={common("name")}
          required
          data-autofocus
          maxLength={255}
          {...form.getInputProps("name")}
        />
        <TextInput label={common("description")} {...form.getInputProps("description")} />
      </SimpleGrid>
      <Checkbox.Group label={t("events")} {...form.getInputProps("event_types")}>
        <SimpleGrid cols={{ base: 1, xs: 2, sm: 3 }} spacing="xs" my="xs">
          {eventTypes.map((type) => (
            <Checkbox key={type} value={type} label={t(type)} />
          ))}
        </SimpleGrid>
      </Checkbox.Group>
      {targets.map((target, index) => (
        <TargetFields
          // biome-ignore lint/suspicious/noArrayIndexKey: the fields have no state of their own.
          key={index}
          number={index + 1}
          target={target}
          showsErrors={showsErrors}
          onChange={(changed) => setTargets(targets.with(index, changed))}
          onRemove={targets.length > 1 ? () => setTargets(targets.toSpliced(index, 1)) : undefined}
        />
      ))}
      <Group>
        <Button
          variant="default"
          size="compact-sm"
          leftSection={<Plus size={14} />}
          disabled={targets.length >= webhookTargetsMax}
          onClick={() => setTargets([...targets, targetValues()])}
        >
          {t("addTarget")}
        </Button>
      </Group>
    </FormDialog>
  );
}
