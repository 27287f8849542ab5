// Asks for a user name after a person's first sign-in at the OIDC provider.

import { Anchor, Button, Stack, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ReactNode } from "react";
import { Link, useSearchParams } from "react-router";
import { send } from "../../api/client.ts";
import { useAction } from "../../api/queries.ts";
import { ErrorAlert } from "../../components/states.tsx";
import { required } from "./fields.ts";
import { useText } from "./messages.ts";
import { useOidcText } from "./oidc-messages.ts";
import { returnPath } from "./return-path.ts";
import { SignInLayout } from "./sign-in.tsx";

export function OnboardPage(): ReactNode {
  const t = useOidcText();
  const account = useText();
  const [parameters] = useSearchParams();
  const form = useForm({
    initialValues: { username: parameters.get("username") ?? "" },
    validate: { username: required },
  });
  const create = async (): Promise<void> => {
    await send("POST /c/oidc/onboard", { body: form.values });
    location.replace(returnPath(parameters.get("redirect_url")));
  };
  const action = useAction(create, { showsError: true });
  return (
    <SignInLayout title={t("onboard")}>
      <form noValidate onSubmit={form.onSubmit(() => action.mutate())}>
        <Stack>
          <ErrorAlert error={action.error} />
          <TextInput
            label={account("username")}
            description={t("onboardHint")}
            autoCapitalize="none"
            autoFocus
            maxLength={255}
            {...form.getInputProps("username")}
          />
          <Button type="submit" loading={action.isPending}>
            {t("createAccount")}
          </Button>
        </Stack>
      </form>
      <Anchor component={Link} to="/sign-in" size="sm" ta="center">
        {t("cancel")}
      </Anchor>
    </SignInLayout>
  );
}
