// Sets another user's password.

import { Text } from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ApiUser } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { useText } from "./messages.ts";
import { isAcceptedPassword, NewPasswordInput } from "./new-password-input.tsx";

export function ResetPasswordDialog({
  user,
  onClose,
}: {
  user: ApiUser;
  onClose: () => void;
}): ReactNode {
  const t = useText();
  const form = useForm({
    initialValues: { new_password: "" },
    validate: { new_password: (text) => (isAcceptedPassword(text) ? null : t("passwordWeak")) },
  });
  return (
    <FormDialog
      title={t("resetPasswordOf", { name: user.username })}
      submitLabel={t("resetPassword")}
      success={t("passwordReset")}
      validate={() => !form.validate().hasErrors}
      submit={() =>
        send("PUT /users/:user/password", { params: { user: user.user_id }, body: form.values })
      }
      onClose={onClose}
    >
      <Text size="sm">{t("resetPasswordHint")}</Text>
      <NewPasswordInput
        label={t("newPassword")}
        data-autofocus
        {...form.getInputProps("new_password")}
      />
    </FormDialog>
  );
}
