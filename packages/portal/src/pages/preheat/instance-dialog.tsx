// Adds or edits a preheat instance.

import { Checkbox, NativeSelect, TextInput } from "@mantine/core";
import { isNotEmpty, useForm } from "@mantine/form";
import type { ApiPreheatInstance } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useEdit } from "../../api/edits.ts";
import { saveRecord } from "../../api/records.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

const authModes = ["NONE", "OAUTH", "BASIC", "CUSTOM"] as const;
const secretLabels = { OAUTH: "token", BASIC: "password", CUSTOM: "headerValue" } as const;

export interface InstanceDialogProps {
  /** An instance without an id is added. */
  readonly instance: Partial<ApiPreheatInstance>;
  readonly onClose: () => void;
}

export function InstanceDialog({ instance, onClose }: InstanceDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const isNew = instance.id === undefined;
  const required = isNotEmpty(common("required"));
  const form = useForm({
    initialValues: {
      name: instance.name ?? "",
      description: instance.description ?? "",
      vendor: instance.vendor ?? "dragonfly",
      endpoint: instance.endpoint ?? "",
      mode: authModes.find((mode) => mode === instance.auth_mode) ?? "NONE",
      key: "",
      secret: "",
      insecure: instance.insecure ?? false,
      enabled: instance.enabled ?? true,
      default: instance.default ?? false,
    },
    validate: { name: required, endpoint: required },
  });
  const { mode, key, secret, ...fields } = form.values;
  const credentials = {
    NONE: {},
    OAUTH: { token: secret },
    BASIC: { username: key, password: secret },
    CUSTOM: { [key.trim()]: secret },
  };
  const isKept = secret === "" && (key === "" || mode === "OAUTH");
  const auth = { auth_mode: mode, auth_info: isKept ? {} : credentials[mode] };
  const body = { ...fields, ...auth, name: fields.name.trim() };
  const checkbox = (field: string, label: string) => (
    <Checkbox label={label} {...form.getInputProps(field, { type: "checkbox" })} />
  );
  const edit = useEdit(instance, body);
  return (
    <FormDialog
      title={t(isNew ? "addInstance" : "editInstance")}
      submitLabel={common(isNew ? "add" : "save")}
      validate={() => !form.validate().hasErrors}
      submit={() =>
        isNew
          ? send("POST /p2p/preheat/instances", { body })
          : saveRecord("PUT /p2p/preheat/instances/:instance", {
              params: { instance: instance.name ?? "" },
              ...edit,
            })
      }
      success={common("saved")}
      onClose={onClose}
    >
      <TextInput label={common("name")} data-autofocus required {...form.getInputProps("name")} />
      <NativeSelect
        label={t("vendor")}
        data={[
          { value: "dragonfly", label: t("dragonfly") },
          { value: "kraken", label: "Kraken" },
        ]}
        {...form.getInputProps("vendor")}
      />
      <TextInput label={t("endpoint")} type="url" required {...form.getInputProps("endpoint")} />
      <NativeSelect
        label={t("auth")}
        data={authModes.map((value) => ({ value, label: t(value) }))}
        {...form.getInputProps("mode")}
      />
      {(mode === "BASIC" || mode === "CUSTOM") && (
        <TextInput
          label={t(mode === "BASIC" ? "username" : "header")}
          description={mode === instance.auth_mode && t("keepName")}
          autoComplete="off"
          {...form.getInputProps("key")}
        />
      )}
      {mode !== "NONE" && (
        <TextInput
          label={t(secretLabels[mode])}
          description={mode === instance.auth_mode && t("keepCredential")}
          type="password"
          autoComplete="new-password"
          {...form.getInputProps("secret")}
        />
      )}
      {checkbox("insecure", t("insecure"))}
      {checkbox("default", t("makeDefault"))}
      {checkbox("enabled", common("enabled"))}
    </FormDialog>
  );
}
