// The CLI secret, which an OIDC user gives docker in place of a password.

import { Button, Group, Stack } from "@mantine/core";
import type { ApiUser } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useSession } from "../../api/session.ts";
import { CopyLine } from "../../components/code.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { Section } from "../../components/page.tsx";
import { useOidcText } from "./oidc-messages.ts";

export function CliSecretSection({ user }: { readonly user: ApiUser }): ReactNode {
  const t = useOidcText();
  const { registryHost } = useSession();
  const [isShown, setShown] = useState(false);
  const [isReplacing, setReplacing] = useState(false);
  const secret = user.oidc_user_meta?.secret ?? "";
  const replace = () =>
    send("PUT /users/:user/cli_secret", {
      params: { user: user.user_id },
      body: { secret: newSecret() },
    });
  return (
    <Section title={t("cliSecret")} description={t("cliSecretHint")}>
      <Stack>
        <CopyLine text={`docker login ${registryHost}`} />
        {isShown && <CopyLine text={secret} label={t("copySecret")} />}
        <Group>
          {secret !== "" && (
            <Button variant="default" onClick={() => setShown(!isShown)}>
              {t(isShown ? "hide" : "show")}
            </Button>
          )}
          <Button variant="default" onClick={() => setReplacing(true)}>
            {t("replace")}
          </Button>
        </Group>
      </Stack>
      {isReplacing && (
        <ConfirmDialog
          title={t("replace")}
          submitLabel={t("replace")}
          success={t("replaced")}
          submit={replace}
          onClose={() => setReplacing(false)}
        >
          {t("replaceWarning")}
        </ConfirmDialog>
      )}
    </Section>
  );
}

/** The prefix supplies the upper-case letter, lower-case letter and digit that a secret must have. */
function newSecret(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(20));
  return `Cli1${Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
}
