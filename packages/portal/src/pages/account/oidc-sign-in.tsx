// The button that starts a sign-in at the OIDC provider, and the reason why the last one failed.

import { Alert, Button } from "@mantine/core";
import type { ApiOidcError } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { useSearchParams } from "react-router";
import { useSession } from "../../api/session.ts";
import { useOidcText } from "./oidc-messages.ts";

const errors: readonly ApiOidcError[] = [
  "state",
  "denied",
  "rejected",
  "unavailable",
  "disabled",
  "moved",
];

export function OidcSignIn({ next }: { readonly next: string }): ReactNode {
  const t = useOidcText();
  const { info } = useSession();
  const name = info.oidc_provider_name;
  const [parameters] = useSearchParams();
  const error = errors.find((code) => code === parameters.get("oidc_error"));
  return (
    <>
      {error !== undefined && <Alert color="red">{t(error)}</Alert>}
      <Button component="a" href={`/c/oidc/login?${new URLSearchParams({ redirect_url: next })}`}>
        {name ? t("signInWith", { name }) : t("signInUnnamed")}
      </Button>
    </>
  );
}
