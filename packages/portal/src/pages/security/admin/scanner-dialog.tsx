// Registers or edits an external scanner. The registry adds one only if its adapter responds.

import { Checkbox, NativeSelect, PasswordInput, Text, TextInput } from "@mantine/core";
import { isNotEmpty, useForm } from "@mantine/form";
import type { ApiScanner, ApiScannerRequest } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../../api/client.ts";
import { useEdit } from "../../../api/edits.ts";
import { saveRecord } from "../../../api/records.ts";
import { FormDialog } from "../../../components/dialogs.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { useAdminText } from "../admin-messages.ts";

export interface ScannerDialogProps {
  /** Undefined for a new scanner. */
  readonly scanner: ApiScanner | undefined;
  readonly onClose: () => void;
}

export function ScannerDialog({ scanner, onClose }: ScannerDialogProps): ReactNode {
  const t = useAdminText();
  const common = useCommonText();
  // A stored credential is bound to the address.
  const keepsCredential = ({ url, auth }: { url: string; auth: string }): boolean =>
    url.trim() === scanner?.url && auth === scanner.auth;
  const form = useForm({
    initialValues: {
      name: scanner?.name ?? "",
      description: scanner?.description ?? "",
      url: scanner?.url ?? "",
      auth: scanner?.auth ?? "",
      access_credential: "",
      skip_certVerify: scanner?.skip_certVerify ?? false,
      disabled: scanner?.disabled ?? false,
    },
    validate: {
      name: isNotEmpty(common("required")),
      url: isNotEmpty(common("required")),
      access_credential: (text, values) =>
        text === "" && values.auth !== "" && !keepsCredential(values) ? common("required") : null,
    },
  });
  const { values } = form;
  const body: ApiScannerRequest = {
    ...values,
    name: values.name.trim(),
    url: values.url.trim(),
    access_credential: values.auth === "" ? "" : values.access_credential,
    use_internal_addr: scanner?.use_internal_addr,
  };
  const methods = [
    { value: "", label: t("noAuthentication") },
    "Basic",
    "Bearer",
    { value: "APIKey", label: t("apiKey") },
  ];
  const edit = useEdit(scanner, body);
  return (
    <FormDialog
      title={t(scanner ? "editScanner" : "addScanner")}
      submitLabel={common(scanner ? "save" : "add")}
      success={common("saved")}
      validate={() => !form.validate().hasErrors}
      submit={() =>
        scanner
          ? saveRecord("PUT /scanners/:scanner", { params: { scanner: scanner.uuid }, ...edit })
          : send("POST /scanners", { body })
      }
      onClose={onClose}
    >
      <Text size="sm" c="dimmed">
        {t("trustScanner")}
      </Text>
      <TextInput
        data-autofocus
        label={common("name")}
        maxLength={128}
        {...form.getInputProps("name")}
      />
      <TextInput
        label={t("address")}
        placeholder="https://trivy.example.com:8443"
        maxLength={256}
        {...form.getInputProps("url")}
      />
      <TextInput
        label={common("description")}
        maxLength={1024}
        {...form.getInputProps("description")}
      />
      <NativeSelect label={t("authentication")} data={methods} {...form.getInputProps("auth")} />
      {values.auth !== "" && (
        <PasswordInput
          label={t("credential")}
          description={values.auth === "Basic" && t("basicHint")}
          placeholder={keepsCredential(values) ? t("credentialUnchanged") : undefined}
          autoComplete="new-password"
          maxLength={4096}
          {...form.getInputProps("access_credential")}
        />
      )}
      <Checkbox
        label={t("skipVerify")}
        {...form.getInputProps("skip_certVerify", { type: "checkbox" })}
      />
      {scanner && (
        <Checkbox
          label={common("disabled")}
          {...form.getInputProps("disabled", { type: "checkbox" })}
        />
      )}
    </FormDialog>
  );
}
