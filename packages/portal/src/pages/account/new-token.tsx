// Creates a personal access token, and shows its secret once.

import { Alert, Button, Checkbox, NativeSelect, Stack, Text, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ApiAccessTokenCreated, ApiAccessTokenRequest } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useSession } from "../../api/session.ts";
import { CopyLine } from "../../components/code.tsx";
import { Dialog, FormDialog } from "../../components/dialogs.tsx";
import { ShownOnce } from "../../components/leave-guard.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { loginCommand } from "../browse/commands.ts";
import { required } from "./fields.ts";
import { useText } from "./messages.ts";

const lifetimesDays = [7, 30, 90, 365];

export function NewTokenDialog({ onClose }: { readonly onClose: () => void }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const [secret, setSecret] = useState<string | null>(null);
  const form = useForm({
    initialValues: { name: "", description: "", days: "90", readOnly: false, projects: "" },
    validate: { name: required },
  });
  const create = async (): Promise<ApiAccessTokenCreated> => {
    const { name, description, days, readOnly } = form.values;
    const projects = form.values.projects.toLowerCase().match(/[^\s,;，、]+/g);
    const body: ApiAccessTokenRequest = {
      name: name.trim(),
      description: description.trim(),
      expires_in_days: days === "never" ? null : Number(days),
      read_only: readOnly,
      projects: projects ?? undefined,
    };
    return send("POST /users/current/tokens", { body });
  };
  if (secret !== null) return <SecretDialog secret={secret} onClose={onClose} />;
  return (
    <FormDialog
      title={t("newToken")}
      submitLabel={common("create")}
      validate={() => !form.validate().hasErrors}
      submit={create}
      onDone={(token) => setSecret(token.secret)}
      onClose={onClose}
    >
      <TextInput
        label={common("name")}
        data-autofocus
        maxLength={64}
        {...form.getInputProps("name")}
      />
      <TextInput
        label={common("description")}
        maxLength={255}
        {...form.getInputProps("description")}
      />
      <NativeSelect
        label={t("expiresIn")}
        data={[
          ...lifetimesDays.map((count) => ({ value: String(count), label: t("days", { count }) })),
          { value: "never", label: t("noExpiry") },
        ]}
        {...form.getInputProps("days")}
      />
      <TextInput
        label={t("limitToProjects")}
        description={t("limitToProjectsHint")}
        maxLength={4096}
        {...form.getInputProps("projects")}
      />
      <Checkbox
        label={t("readOnly")}
        description={t("readOnlyHint")}
        {...form.getInputProps("readOnly", { type: "checkbox" })}
      />
    </FormDialog>
  );
}

function SecretDialog({ secret, onClose }: { secret: string; onClose: () => void }): ReactNode {
  const t = useText();
  const { user, registryHost } = useSession();
  return (
    <Dialog title={t("tokenCreated")} size="lg" onClose={onClose}>
      <Stack gap="sm">
        <Alert color="yellow">{t("shownOnce")}</Alert>
        <ShownOnce>
          <CopyLine text={secret} label={t("copyToken")} />
        </ShownOnce>
        <Text size="sm">{t("loginHint")}</Text>
        <CopyLine text={loginCommand("docker", registryHost, user?.username)} />
        <Button ml="auto" onClick={onClose}>
          {t("done")}
        </Button>
      </Stack>
    </Dialog>
  );
}
