// Asks before a user is promoted, demoted, disabled, enabled or deleted.

import { Checkbox, List, Stack } from "@mantine/core";
import type { ParamsOf } from "@sampan/registry/api";
import type { ApiUser } from "@sampan/registry/schema";
import { type ReactNode, useRef, useState } from "react";
import { send } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { type Condition, ifUnchanged } from "../../api/records.ts";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { ErrorAlert } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

type Params = ParamsOf<"DELETE /users/:user">;
const setAdmin = (sysadmin_flag: boolean) => (params: Params, headers?: Condition) =>
  send("PUT /users/:user/sysadmin", { params, body: { sysadmin_flag }, headers });
const setDisabled = (disabled: boolean) => (params: Params, headers?: Condition) =>
  send("PUT /users/:user/disabled", { params, body: { disabled }, headers });

const changes = {
  grantAdmin: setAdmin(true),
  revokeAdmin: setAdmin(false),
  disableUser: setDisabled(true),
  enableUser: setDisabled(false),
  deleteUser: (params: Params, headers?: Condition) =>
    send("DELETE /users/:user", { params, headers }),
};
export type UserChange = keyof typeof changes;

export interface UserChangeDialogProps {
  readonly user: ApiUser;
  readonly change: UserChange;
  readonly onClose: () => void;
}

export function UserChangeDialog({ user, change, onClose }: UserChangeDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const params = { user: user.user_id };
  const endsAccess = change === "disableUser" || change === "deleteUser";
  const created = useJson("GET /users/:user/robots", { params, enabled: endsAccess });
  const robots = created.data?.filter((robot) => endsAccess && !robot.disabled) ?? [];
  const [disablesRobots, setDisablesRobots] = useState(false);
  // If only the second request fails, another attempt must not delete the user again.
  const isUserChanged = useRef(false);
  // Taking access away is right whatever else has changed.
  const apply = (): Promise<unknown> =>
    change === "revokeAdmin" || change === "disableUser"
      ? changes[change](params)
      : ifUnchanged("GET /users/:user", { params, shown: user }, (headers) =>
          changes[change](params, headers),
        );
  const submit = async (): Promise<void> => {
    if (!isUserChanged.current) await apply();
    isUserChanged.current = true;
    if (disablesRobots) await send("POST /users/:user/robots/disable", { params });
  };
  return (
    <ConfirmDialog
      title={t(change)}
      submitLabel={t(change)}
      isDestructive={change !== "enableUser" && change !== "grantAdmin"}
      success={change === "deleteUser" ? t("userDeleted") : common("saved")}
      isDisabled={created.isLoading}
      submit={submit}
      onClose={onClose}
    >
      {t(`${change}Warning`, { name: user.username })}
      {endsAccess && <ErrorAlert error={created.error} />}
      {robots.length > 0 && (
        <Stack gap="xs" mt="sm">
          {t("userRobots")}
          <List size="sm">
            {robots.map(({ id, name }) => (
              <List.Item key={id}>{name}</List.Item>
            ))}
          </List>
          <Checkbox
            label={t("disableUserRobots")}
            checked={disablesRobots}
            onChange={(event) => setDisablesRobots(event.currentTarget.checked)}
          />
        </Stack>
      )}
    </ConfirmDialog>
  );
}
