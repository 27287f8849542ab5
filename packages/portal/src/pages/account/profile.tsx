// The user's own profile and password.

import { Button, PasswordInput, SimpleGrid, Stack, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ApiUser } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { useOutletContext } from "react-router";
import { ApiError, send } from "../../api/client.ts";
import { useShownInForm } from "../../api/edits.ts";
import { queryClient, sessionKey, useAction } from "../../api/queries.ts";
import { saveRecord } from "../../api/records.ts";
import { useUnsavedChanges } from "../../components/leave-guard.tsx";
import { Section } from "../../components/page.tsx";
import { ErrorAlert } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { CliSecretSection } from "./cli-secret.tsx";
import {
  emailProblem,
  passwordProblem,
  realNameProblem,
  repeatProblem,
  required,
} from "./fields.ts";
import { logIn } from "./log-in.ts";
import { useText } from "./messages.ts";
import { NewPassword } from "./new-password.tsx";
import { SecondFactorSection } from "./second-factor.tsx";

export function ProfilePage(): ReactNode {
  const t = useText();
  const user = useOutletContext<ApiUser>();
  if (user.auth_source === "ldap" || user.auth_source === "oidc") {
    return (
      <SimpleGrid cols={{ base: 1, sm: 2 }}>
        <Section title={t("profile")} description={t("externalProfileHint")}>
          <Stack>
            <TextInput label={t("realName")} value={user.realname} readOnly />
            <TextInput label={t("email")} value={user.email} readOnly />
          </Stack>
        </Section>
        {user.auth_source === "oidc" && <CliSecretSection user={user} />}
      </SimpleGrid>
    );
  }
  return (
    <SimpleGrid cols={{ base: 1, sm: 2 }}>
      <Section title={t("profile")} description={t("profileHint")}>
        <ProfileForm user={user} />
      </Section>
      <Section title={t("password")} description={t("passwordHint")}>
        <PasswordForm user={user} />
      </Section>
      <SecondFactorSection user={user} />
    </SimpleGrid>
  );
}

function ProfileForm({ user }: { readonly user: ApiUser }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const profileOf = ({
    email,
    realname,
    comment,
  }: Pick<ApiUser, "email" | "realname" | "comment">) => ({
    email: email.trim(),
    realname: realname.trim(),
    comment,
  });
  const form = useForm({
    initialValues: profileOf(user),
    validate: { email: emailProblem, realname: realNameProblem },
  });
  const shown = useShownInForm(form, user, profileOf(user));
  useUnsavedChanges(form.isDirty());
  const save = async (): Promise<void> => {
    const { values } = form;
    const edit = { shown, before: profileOf(shown), after: profileOf(values) };
    await saveRecord("PUT /users/:user", { params: { user: user.user_id }, ...edit });
    await queryClient.invalidateQueries({ queryKey: sessionKey });
    form.resetDirty(values);
  };
  const action = useAction(save, { success: common("saved"), showsError: true });
  return (
    <form noValidate onSubmit={form.onSubmit(() => action.mutate())}>
      <Stack>
        <TextInput label={t("realName")} maxLength={255} {...form.getInputProps("realname")} />
        <TextInput
          label={t("email")}
          type="email"
          maxLength={255}
          {...form.getInputProps("email")}
        />
        <TextInput label={t("comment")} maxLength={30} {...form.getInputProps("comment")} />
        <ErrorAlert error={action.error} />
        <Button type="submit" loading={action.isPending} w="fit-content">
          {common("save")}
        </Button>
      </Stack>
    </form>
  );
}

function PasswordForm({ user }: { readonly user: ApiUser }): ReactNode {
  const t = useText();
  const form = useForm({
    initialValues: { current: "", password: "", repeated: "" },
    validate: { current: required, password: passwordProblem, repeated: repeatProblem },
  });
  const change = async (): Promise<void> => {
    const { current, password } = form.values;
    const body = { old_password: current, new_password: password };
    await send("PUT /users/:user/password", { params: { user: user.user_id }, body }).catch(
      (error: unknown) => {
        const isWrong = error instanceof ApiError && error.code === "wrong-old-password";
        throw isWrong ? new Error(t("wrongCurrentPassword")) : error;
      },
    );
    form.reset();
    // The change has ended all of the user's sessions, including this one. A user with a second
    // factor goes to the sign-in page.
    if (user.second_factor === undefined) await logIn(user.username, password);
  };
  const action = useAction(change, { success: t("passwordChanged"), showsError: true });
  return (
    <form noValidate onSubmit={form.onSubmit(() => action.mutate())}>
      {/* Password managers read this to find the entry to update. */}
      <input hidden readOnly autoComplete="username" value={user.username} />
      <Stack>
        <PasswordInput
          label={t("currentPassword")}
          autoComplete="current-password"
          maxLength={1024}
          {...form.getInputProps("current")}
        />
        <NewPassword
          label={t("newPassword")}
          password={form.getInputProps("password")}
          repeated={form.getInputProps("repeated")}
        />
        <ErrorAlert error={action.error} />
        <Button type="submit" loading={action.isPending} w="fit-content">
          {t("changePassword")}
        </Button>
      </Stack>
    </form>
  );
}
