// Adds a trusted signer: a cosign key, a keyless identity or notation's root certificates.

import { Group, Radio, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import { ownerOf } from "@sampan/registry/api";
import type { ReactNode } from "react";
import { send } from "../../../api/client.ts";
import { FormDialog } from "../../../components/dialogs.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { FileTextarea } from "../file-textarea.tsx";
import { usePolicyText } from "../policy-messages.ts";
import {
  hasPrivateKey,
  type SignerValues,
  signerFields,
  signerRequestOf,
} from "./signer-request.ts";

const keyBytesMax = 16 * 1024;
const fileBytesMax = 256 * 1024;
const textMax = 2048;

const initialValues: SignerValues = {
  name: "",
  type: "key",
  public_key: "",
  identity: "",
  issuer: "",
  trusted_root: "",
  certificates: "",
  subject: "",
  timestamp_certificates: "",
};

export interface SignerDialogProps {
  /** Without a project, the signer is added to the system's list. */
  readonly project?: string;
  readonly onClose: () => void;
}

export function SignerDialog({ project, onClose }: SignerDialogProps): ReactNode {
  const { route, params } = ownerOf(project);
  const t = usePolicyText();
  const common = useCommonText();
  const form = useForm({
    initialValues,
    validate(values) {
      const errors: Record<string, string> = {};
      for (const field of ["name", ...signerFields[values.type]] as const) {
        if (hasPrivateKey(values[field])) errors[field] = t("privateKey");
        if (values[field].trim() === "" && field !== "timestamp_certificates")
          errors[field] = common("required");
      }
      return errors;
    },
  });
  const { type } = form.values;
  return (
    <FormDialog
      title={t("addSigner")}
      size="lg"
      submitLabel={common("add")}
      success={t("signerAdded")}
      validate={() => !form.validate().hasErrors}
      submit={() => send(`POST ${route}/signers`, { params, body: signerRequestOf(form.values) })}
      onClose={onClose}
    >
      <TextInput
        data-autofocus
        label={common("name")}
        placeholder="release"
        maxLength={64}
        {...form.getInputProps("name")}
      />
      <Radio.Group label={t("type")} {...form.getInputProps("type")}>
        <Group mt={6}>
          <Radio value="key" label={t("key")} />
          <Radio value="keyless" label={t("keyless")} />
          <Radio value="certificate" label={t("certificate")} />
        </Group>
      </Radio.Group>
      {type === "key" && (
        <FileTextarea
          label={t("publicKey")}
          description={t("publicKeyHint")}
          rows={6}
          bytesMax={keyBytesMax}
          {...form.getInputProps("public_key")}
        />
      )}
      {type === "keyless" && (
        <>
          <TextInput
            label={t("identity")}
            description={t("identityHint")}
            maxLength={textMax}
            {...form.getInputProps("identity")}
          />
          <TextInput
            label={t("issuer")}
            placeholder="https://token.actions.githubusercontent.com"
            maxLength={textMax}
            {...form.getInputProps("issuer")}
          />
          <FileTextarea
            label={t("trustedRoot")}
            description={t("trustedRootHint")}
            bytesMax={fileBytesMax}
            {...form.getInputProps("trusted_root")}
          />
        </>
      )}
      {type === "certificate" && (
        <>
          <FileTextarea
            label={t("certificates")}
            description={t("certificatesHint")}
            bytesMax={fileBytesMax}
            {...form.getInputProps("certificates")}
          />
          <TextInput
            label={t("subject")}
            description={t("subjectHint")}
            placeholder="C=US,ST=WA,O=Example"
            maxLength={textMax}
            {...form.getInputProps("subject")}
          />
          <FileTextarea
            label={t("timestampCertificates")}
            description={t("timestampHint")}
            rows={2}
            bytesMax={fileBytesMax}
            {...form.getInputProps("timestamp_certificates")}
          />
        </>
      )}
    </FormDialog>
  );
}
