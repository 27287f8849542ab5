// Asks before an administrator removes a user's second factor.

import type { ApiUser } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { ifUnchanged } from "../../api/records.ts";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { useFactorText } from "../account/second-factor-messages.ts";

export function ResetFactorDialog(props: {
  readonly user: ApiUser;
  readonly onClose: () => void;
}): ReactNode {
  const t = useFactorText();
  const params = { user: props.user.user_id };
  const reset = () =>
    ifUnchanged("GET /users/:user", { params, shown: props.user }, (headers) =>
      send("DELETE /users/:user/second-factor", { params, headers }),
    );
  return (
    <ConfirmDialog
      title={t("reset")}
      submitLabel={t("reset")}
      submit={reset}
      onClose={props.onClose}
    >
      {t("resetWarning", { name: props.user.username })}
    </ConfirmDialog>
  );
}
