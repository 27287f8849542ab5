// The second factor on the user's own profile page.

import { Button, Group, PasswordInput, Text } from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ApiLoginRequest, ApiRecoveryCodes, ApiUser } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { FormDialog } from "../../components/dialogs.tsx";
import { Section } from "../../components/page.tsx";
import {
  beginEnrolment,
  CodeInput,
  type Enrolment,
  EnrolmentDialog,
  RecoveryCodesDialog,
} from "./enrolment.tsx";
import { required } from "./fields.ts";
import { postLogin } from "./log-in.ts";
import { useText } from "./messages.ts";
import { useFactorText } from "./second-factor-messages.ts";

type Action = "setUp" | "renew" | "disable";

/** The dialog that is open. */
type Step =
  | { readonly type: "none" }
  | { readonly type: "confirm"; readonly action: Action }
  | { readonly type: "enrol"; readonly enrolment: Enrolment }
  | { readonly type: "codes"; readonly codes: ApiRecoveryCodes };

export function SecondFactorSection({ user }: { readonly user: ApiUser }): ReactNode {
  const t = useFactorText();
  const [step, setStep] = useState<Step>({ type: "none" });
  const close = () => setStep({ type: "none" });
  const left = user.second_factor?.recovery_codes_left;
  const actions: Action[] = left === undefined ? ["setUp"] : ["renew", "disable"];
  return (
    <Section
      title={t("title")}
      description={left === undefined ? t("offHint") : t("onHint", { left })}
    >
      <Group>
        {actions.map((action) => (
          <Button
            key={action}
            variant="default"
            onClick={() => setStep({ type: "confirm", action })}
          >
            {t(action)}
          </Button>
        ))}
      </Group>
      {step.type === "confirm" && (
        <PasswordDialog principal={user.username} action={step.action} onStep={setStep} />
      )}
      {step.type === "enrol" && <EnrolmentDialog enrolment={step.enrolment} onClose={close} />}
      {step.type === "codes" && <RecoveryCodesDialog codes={step.codes} onClose={close} />}
    </Section>
  );
}

async function perform(action: Action, login: ApiLoginRequest): Promise<Step> {
  if (action === "setUp") return { type: "enrol", enrolment: await beginEnrolment(login) };
  if (action === "renew") {
    const codes = await postLogin("POST /c/second-factor/recovery-codes", { body: login });
    return { type: "codes", codes };
  }
  await postLogin("POST /c/second-factor/disable", { body: login });
  return { type: "none" };
}

interface PasswordDialogProps {
  readonly principal: string;
  readonly action: Action;
  readonly onStep: (next: Step) => void;
}

function PasswordDialog({ principal, action, onStep }: PasswordDialogProps): ReactNode {
  const t = useFactorText();
  const account = useText();
  const needsCode = action !== "setUp";
  const form = useForm({
    initialValues: { password: "", code: "" },
    validate: { password: required, code: (code) => (needsCode ? required(code) : null) },
  });
  return (
    <FormDialog
      title={t(action)}
      submitLabel={t(needsCode ? action : "next")}
      isDestructive={action === "disable"}
      validate={() => !form.validate().hasErrors}
      submit={() => perform(action, { principal, ...form.values })}
      onDone={onStep}
      onClose={() => onStep({ type: "none" })}
    >
      {needsCode && <Text size="sm">{t(`${action}Hint`)}</Text>}
      <PasswordInput
        label={account("password")}
        autoComplete="current-password"
        data-autofocus
        maxLength={1024}
        {...form.getInputProps("password")}
      />
      {needsCode && <CodeInput {...form.getInputProps("code")} />}
    </FormDialog>
  );
}
