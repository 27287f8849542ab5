// Creates or edits a workload identity rule.

import { Textarea, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ApiRobot, ApiWorkloadRule } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useEdit } from "../../api/edits.ts";
import { merge } from "../../api/merge.ts";
import { ifUnchanged } from "../../api/records.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { claimLines, parseClaims, parseKeySet } from "./workload-form.ts";
import { useWorkloadText } from "./workload-messages.ts";

export interface WorkloadRuleDialogProps {
  readonly robot: ApiRobot;
  /** Null creates a rule. */
  readonly rule: ApiWorkloadRule | null;
  /** The names of the robot's rules. Saving under one of them would replace that rule. */
  readonly takenNames: readonly string[];
  readonly onClose: () => void;
}

export function WorkloadRuleDialog(props: WorkloadRuleDialogProps): ReactNode {
  const { robot, rule, takenNames, onClose } = props;
  const t = useWorkloadText();
  const common = useCommonText();
  const required = (text: string): string | null => (text.trim() ? null : common("required"));
  const form = useForm({
    initialValues: {
      name: rule?.name ?? "",
      issuer: rule?.issuer ?? "",
      audience: rule?.audience ?? window.location.origin,
      claims: claimLines(rule?.claims ?? {}).join("\n"),
      jwks: rule?.jwks ? JSON.stringify(rule.jwks, null, 2) : "",
    },
    validate: {
      name: (name) => (!rule && takenNames.includes(name.trim()) ? t("nameTaken") : required(name)),
      issuer: required,
      audience: required,
      claims: (text) => (parseClaims(text) ? null : t("claimsInvalid")),
      jwks: (text) => (text.trim() === "" || parseKeySet(text) ? null : t("keySetInvalid")),
    },
  });
  const { name, issuer, audience, claims, jwks } = form.values;
  const { before, after } = useEdit(rule, {
    issuer,
    audience,
    claims: parseClaims(claims) ?? {},
    jwks: parseKeySet(jwks) ?? undefined,
  });
  const submit = (): Promise<unknown> => {
    const params = { robot: robot.id, rule: name.trim() };
    // A new rule would replace one that another user has added under its name.
    const part = (all: readonly ApiWorkloadRule[]) =>
      all.find((each) => each.name === params.rule) ?? (rule ? undefined : null);
    const seen = { params, shown: rule, part, isEdit: true };
    return ifUnchanged("GET /robots/:robot/workload-identities", seen, (headers, current) => {
      const body = rule && current ? merge({ before, after, shown: rule, current }) : after;
      return send("PUT /robots/:robot/workload-identities/:rule", { params, body, headers });
    });
  };
  return (
    <FormDialog
      title={rule ? t("editRule", { name: rule.name }) : t("newRule")}
      size="lg"
      submitLabel={common("save")}
      success={common("saved")}
      validate={() => !form.validate().hasErrors}
      submit={submit}
      onClose={onClose}
    >
      {!rule && (
        <TextInput
          label={common("name")}
          description={t("nameHint")}
          data-autofocus
          {...form.getInputProps("name")}
        />
      )}
      <TextInput
        label={t("issuer")}
        description={t("issuerHint")}
        placeholder="https://token.actions.githubusercontent.com"
        {...form.getInputProps("issuer")}
      />
      <TextInput
        label={t("audience")}
        description={t("audienceHint")}
        {...form.getInputProps("audience")}
      />
      <Textarea
        label={t("claims")}
        description={t("claimsHint")}
        placeholder={"repository=acme/shop\nref=refs/heads/main"}
        rows={3}
        {...form.getInputProps("claims")}
      />
      <Textarea
        label={t("keySet")}
        description={t("keySetHint")}
        rows={3}
        {...form.getInputProps("jwks")}
      />
    </FormDialog>
  );
}
