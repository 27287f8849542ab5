// Creates a user, or edits a user's profile.

import { TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ApiUser } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useEdit } from "../../api/edits.ts";
import { saveRecord } from "../../api/records.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { isAcceptedPassword, NewPasswordInput } from "./new-password-input.tsx";

export interface UserDialogProps {
  /** Null creates a user. */
  readonly user: ApiUser | null;
  readonly onClose: () => void;
}

export function UserDialog({ user, onClose }: UserDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const checkName = (name: string, refused: RegExp, message: string): string | null => {
    if (name.trim() === "") return common("required");
    return refused.test(name) ? message : null;
  };
  const form = useForm({
    initialValues: {
      username: user?.username ?? "",
      realname: user?.realname ?? "",
      email: user?.email ?? "",
      comment: user?.comment ?? "",
      password: "",
    },
    validate: {
      username: (name) => (user ? null : checkName(name, /[,"~#%$:]/, t("usernameInvalid"))),
      realname: (name) => checkName(name, /[,"~#%$]/, t("fullNameInvalid")),
      email: (email) =>
        /^[^\s@]+@[^\s@]+\.[^\s@]{2,}$/.test(email.trim()) ? null : t("emailInvalid"),
      password: (password) => (user || isAcceptedPassword(password) ? null : t("passwordWeak")),
    },
  });
  const { username, realname, email, comment, password } = form.values;
  const profile = { realname: realname.trim(), email: email.trim(), comment: comment.trim() };
  const edit = useEdit(user, profile);
  const submit = (): Promise<unknown> => {
    if (user) return saveRecord("PUT /users/:user", { params: { user: user.user_id }, ...edit });
    return send("POST /users", { body: { ...profile, username: username.trim(), password } });
  };
  return (
    <FormDialog
      title={user ? t("editUser", { name: user.username }) : t("newUser")}
      submitLabel={common(user ? "save" : "create")}
      success={user ? common("saved") : t("userCreated")}
      validate={() => !form.validate().hasErrors}
      submit={submit}
      onClose={onClose}
    >
      {!user && (
        <TextInput
          label={t("username")}
          data-autofocus
          autoComplete="off"
          autoCapitalize="none"
          maxLength={255}
          {...form.getInputProps("username")}
        />
      )}
      <TextInput
        label={t("fullName")}
        data-autofocus
        autoComplete="off"
        maxLength={255}
        {...form.getInputProps("realname")}
      />
      <TextInput
        label={t("email")}
        inputMode="email"
        autoComplete="off"
        maxLength={255}
        {...form.getInputProps("email")}
      />
      {!user && <NewPasswordInput label={t("password")} {...form.getInputProps("password")} />}
      <TextInput
        label={t("comment")}
        placeholder={t("optional")}
        maxLength={30}
        {...form.getInputProps("comment")}
      />
    </FormDialog>
  );
}
