// Creates or edits a registry endpoint.

import {
  Alert,
  Button,
  Checkbox,
  Group,
  NativeSelect,
  PasswordInput,
  SimpleGrid,
  Stack,
  Text,
  Textarea,
  TextInput,
} from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ApiRegistry, ApiRegistryPing } from "@sampan/registry/schema";
import { ChevronDown, ChevronRight, CircleCheck, PlugZap } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useEdit } from "../../api/edits.ts";
import { useAction } from "../../api/queries.ts";
import { saveRecord } from "../../api/records.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { ErrorAlert } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { providerOf, providers } from "./providers.ts";
import {
  type RegistryForm,
  registryChange,
  registryFormOf,
  registryPing,
  registryRequest,
  storedSecrets,
} from "./registry-form.ts";
import { useRegistryText } from "./registry-messages.ts";

export interface RegistryDialogProps {
  /** Omitted for a new registry. */
  readonly registry?: ApiRegistry;
  readonly onClose: () => void;
}

const pemInput = { rows: 3, spellCheck: false, styles: { input: { fontFamily: "monospace" } } };
const certificateInput = {
  ...pemInput,
  maxLength: 65_536,
  placeholder: "-----BEGIN CERTIFICATE-----",
};

export function RegistryDialog({ registry, onClose }: RegistryDialogProps): ReactNode {
  const t = useRegistryText();
  const common = useCommonText();
  const test = useAction((body: ApiRegistryPing) => send("POST /registries/ping", { body }), {
    showsError: true,
  });
  const required = (value: string): string | null => (value.trim() ? null : common("required"));
  const form = useForm<RegistryForm>({
    initialValues: registryFormOf(registry),
    onValuesChange: () => test.reset(),
    validate: {
      name: required,
      url: required,
      user: (user, { type, secret }) => (secret || type === "aws-ecr" ? required(user) : null),
      secret: (secret, all) =>
        all.user.trim() && !storedSecrets(all, registry).secret ? required(secret) : null,
      clientKey: (key, all) =>
        all.clientCertificate.trim() && !storedSecrets(all, registry).clientKey
          ? required(key)
          : null,
    },
  });
  const { values } = form;
  const [isOpen, setOpen] = useState(Boolean(values.caCertificate || values.clientCertificate));
  const [force, setForce] = useState(false);
  const showsCertificates = isOpen || form.errors["clientKey"] !== undefined;
  const stored = storedSecrets(values, registry);
  const ping = registryPing(values, registry);
  const provider = providers[values.type];
  const edit = useEdit(registry, { ...registryChange(values), force });

  function changeProvider(text: string): void {
    const type = providerOf(text);
    const user = values.user === "_json_key" ? "" : values.user;
    form.setValues({
      type,
      url: providers[type].url || (values.url === provider.url ? "" : values.url),
      user: type === "google-gcr" ? "_json_key" : user,
    });
  }

  function testConnection(): void {
    const fields = ["url", "user", "secret", "clientKey"];
    const invalid = fields.filter((field) => form.validateField(field).hasError);
    if (invalid.length === 0 && ping !== null) test.mutate(ping);
  }

  return (
    <FormDialog
      title={registry ? t("editRegistry", { name: registry.name }) : t("newRegistry")}
      size="lg"
      submitLabel={common(registry ? "save" : "create")}
      success={common("saved")}
      onClose={onClose}
      validate={() => !form.validate().hasErrors}
      submit={() =>
        registry
          ? saveRecord("PUT /registries/:registry", {
              params: { registry: registry.id },
              ...edit,
              bodyOf: (record) => registryChange(registryFormOf(record)),
            })
          : send("POST /registries", { body: { ...registryRequest(values), force } })
      }
    >
      <SimpleGrid cols={{ base: 1, xs: 2 }}>
        <TextInput
          label={common("name")}
          required
          maxLength={64}
          data-autofocus
          {...form.getInputProps("name")}
        />
        <NativeSelect
          label={t("provider")}
          disabled={registry !== undefined}
          data={Object.entries(providers).map(([value, { name }]) => ({ value, label: name }))}
          value={values.type}
          onChange={(event) => changeProvider(event.currentTarget.value)}
        />
      </SimpleGrid>
      <TextInput
        label={t("url")}
        required
        maxLength={248}
        placeholder={provider.example || provider.url}
        {...form.getInputProps("url")}
      />
      <TextInput
        label={common("description")}
        maxLength={1024}
        {...form.getInputProps("description")}
      />
      <Stack gap={6}>
        <SimpleGrid cols={{ base: 1, xs: 2 }}>
          <TextInput
            label={t(values.type === "aws-ecr" ? "accessKey" : "user")}
            maxLength={255}
            autoComplete="off"
            {...form.getInputProps("user")}
          />
          <PasswordInput
            label={t(values.type === "aws-ecr" ? "secretKey" : "secret")}
            maxLength={4096}
            autoComplete="new-password"
            placeholder={stored.secret ? t("unchanged") : undefined}
            {...form.getInputProps("secret")}
          />
        </SimpleGrid>
        <Text size="xs" c="dimmed">
          {t(values.type)} {values.type !== "aws-ecr" && t("anonymousHint")}{" "}
          {registry?.credential.access_secret && t("secretHint")}
        </Text>
      </Stack>
      <Checkbox
        label={t("verify")}
        description={t("verifyHint")}
        {...form.getInputProps("verify", { type: "checkbox" })}
      />
      <Checkbox
        label={t("force")}
        checked={force}
        onChange={(event) => setForce(event.currentTarget.checked)}
      />
      <Group justify="space-between">
        <Button
          variant="subtle"
          px={6}
          aria-expanded={showsCertificates}
          leftSection={showsCertificates ? <ChevronDown size={16} /> : <ChevronRight size={16} />}
          onClick={() => setOpen(!showsCertificates)}
        >
          {t("certificates")}
        </Button>
        <Button
          variant="default"
          leftSection={<PlugZap size={16} />}
          disabled={ping === null}
          loading={test.isPending}
          onClick={testConnection}
        >
          {t("test")}
        </Button>
      </Group>
      {ping === null && (
        <Text size="xs" c="dimmed">
          {t("testOnSave")}
        </Text>
      )}
      {test.isSuccess && (
        <Alert color="green" icon={<CircleCheck size={18} />}>
          {t("testPassed")}
        </Alert>
      )}
      <ErrorAlert error={test.error} />
      {showsCertificates && (
        <>
          <Textarea
            label={t("caCertificate")}
            description={t("caHint")}
            {...certificateInput}
            {...form.getInputProps("caCertificate")}
          />
          <Textarea
            label={t("clientCertificate")}
            description={t("clientHint")}
            {...certificateInput}
            {...form.getInputProps("clientCertificate")}
          />
          <Textarea
            label={t("clientKey")}
            description={t("clientKeyHint")}
            maxLength={16_384}
            placeholder={stored.clientKey ? t("unchanged") : undefined}
            {...pemInput}
            {...form.getInputProps("clientKey")}
          />
        </>
      )}
    </FormDialog>
  );
}
