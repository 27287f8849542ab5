// The dialogs that set up an authenticator and show the recovery codes.

import { Alert, Button, Group, Stack, Text, TextInput, type TextInputProps } from "@mantine/core";
import type {
  ApiAuthenticatorKey,
  ApiLoginRequest,
  ApiRecoveryCodes,
} from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { CodeBlock, CopyButton, CopyLine } from "../../components/code.tsx";
import { Dialog, FormDialog } from "../../components/dialogs.tsx";
import { ShownOnce } from "../../components/leave-guard.tsx";
import { postLogin } from "./log-in.ts";
import { useFactorText } from "./second-factor-messages.ts";

export interface Enrolment {
  readonly login: ApiLoginRequest;
  readonly key: ApiAuthenticatorKey;
}

export async function beginEnrolment(login: ApiLoginRequest): Promise<Enrolment> {
  return { login, key: await postLogin("POST /c/second-factor/key", { body: login }) };
}

interface EnrolmentDialogProps {
  readonly enrolment: Enrolment;
  readonly onClose: () => void;
}

/** A successful enrolment also starts a new session. */
export function EnrolmentDialog({
  enrolment: { login, key },
  onClose,
}: EnrolmentDialogProps): ReactNode {
  const t = useFactorText();
  const [code, setCode] = useState("");
  const [codes, setCodes] = useState<ApiRecoveryCodes | null>(null);
  if (codes !== null) return <RecoveryCodesDialog codes={codes} onClose={onClose} />;
  const enable = () =>
    postLogin("POST /c/second-factor/enable", { body: { ...login, secret: key.secret, code } });
  return (
    <FormDialog
      title={t("setUp")}
      submitLabel={t("enable")}
      isDisabled={code === ""}
      submit={enable}
      onDone={setCodes}
      onClose={onClose}
    >
      <Text size="sm">{t("scan")}</Text>
      <Group justify="center">
        <QrCode rows={key.qr} label={t("qr")} />
      </Group>
      <CopyLine text={key.secret} label={t("copyKey")} />
      <Alert color="yellow">{t("tokenWarning")}</Alert>
      <CodeInput
        description={null}
        data-autofocus
        value={code}
        onChange={(event) => setCode(event.currentTarget.value)}
      />
    </FormDialog>
  );
}

function QrCode({
  rows,
  label,
}: {
  readonly rows: readonly string[];
  readonly label: string;
}): ReactNode {
  const squares = rows.flatMap((row, y) =>
    Array.from(row, (cell, x) => (cell === "1" ? `M${x} ${y}h1v1h-1z` : "")),
  );
  return (
    <svg
      role="img"
      aria-label={label}
      width={220}
      viewBox={`0 0 ${rows.length} ${rows.length}`}
      shapeRendering="crispEdges"
    >
      <rect width="100%" height="100%" fill="white" />
      <path d={squares.join("")} fill="black" />
    </svg>
  );
}

export function CodeInput(props: TextInputProps): ReactNode {
  const t = useFactorText();
  return (
    <TextInput
      label={t("code")}
      description={t("codeHint")}
      autoComplete="one-time-code"
      autoCapitalize="none"
      maxLength={64}
      {...props}
    />
  );
}

export function RecoveryCodesDialog(props: {
  readonly codes: ApiRecoveryCodes;
  readonly onClose: () => void;
}): ReactNode {
  const t = useFactorText();
  const text = props.codes.recovery_codes.join("\n");
  return (
    <Dialog title={t("recoveryCodes")} onClose={props.onClose}>
      <Stack>
        <Text size="sm">{t("recoveryHint")}</Text>
        <ShownOnce>
          <CodeBlock text={text} />
        </ShownOnce>
        <Group justify="flex-end">
          <CopyButton text={text} />
          <Button onClick={props.onClose}>{t("saved")}</Button>
        </Group>
      </Stack>
    </Dialog>
  );
}
