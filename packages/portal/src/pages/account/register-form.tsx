// Creates an account for a visitor and signs in with it.

import { Button, Stack, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useAction } from "../../api/queries.ts";
import { ErrorAlert } from "../../components/states.tsx";
import { beginEnrolment, type Enrolment } from "./enrolment.tsx";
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

export function RegisterForm({
  onEnrol,
}: {
  readonly onEnrol: (enrolment: Enrolment) => void;
}): ReactNode {
  const t = useText();
  const form = useForm({
    initialValues: { username: "", email: "", realname: "", password: "", repeated: "" },
    validate: {
      username: required,
      email: emailProblem,
      realname: realNameProblem,
      password: passwordProblem,
      repeated: repeatProblem,
    },
  });
  const register = async (): Promise<void> => {
    const { username, email, realname, password } = form.values;
    const body = {
      username: username.trim(),
      email: email.trim(),
      realname: realname.trim(),
      password,
    };
    await send("POST /users", { body });
    const step = await logIn(body.username, password);
    if (step === "enrol") onEnrol(await beginEnrolment({ principal: body.username, password }));
  };
  const action = useAction(register, { showsError: true });
  return (
    <form noValidate onSubmit={form.onSubmit(() => action.mutate())}>
      <Stack>
        <TextInput
          label={t("username")}
          autoComplete="username"
          autoCapitalize="none"
          autoFocus
          maxLength={255}
          {...form.getInputProps("username")}
        />
        <TextInput
          label={t("email")}
          type="email"
          autoComplete="email"
          maxLength={255}
          {...form.getInputProps("email")}
        />
        <TextInput
          label={t("realName")}
          autoComplete="name"
          maxLength={255}
          {...form.getInputProps("realname")}
        />
        <NewPassword
          label={t("password")}
          password={form.getInputProps("password")}
          repeated={form.getInputProps("repeated")}
        />
        <ErrorAlert error={action.error} />
        <Button type="submit" loading={action.isPending} mt={4}>
          {t("register")}
        </Button>
      </Stack>
    </form>
  );
}
