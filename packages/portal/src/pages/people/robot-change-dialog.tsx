// Asks before a robot is disabled, enabled or deleted, or gets a new secret.

import type { ApiRobot, ApiRobotSecret } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { deleteRecord, ifUnchanged, switchRecord } from "../../api/records.ts";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import type { RobotSecret } from "./robot-secret-dialog.tsx";

export type RobotChange = "disableRobot" | "enableRobot" | "newSecret" | "deleteRobot";

export interface RobotChangeDialogProps {
  readonly robot: ApiRobot;
  readonly change: RobotChange;
  readonly onSecret: (secret: RobotSecret) => void;
  readonly onClose: () => void;
}

export function RobotChangeDialog(props: RobotChangeDialogProps): ReactNode {
  const { robot, change, onSecret, onClose } = props;
  const t = useText();
  const common = useCommonText();
  const saved = change === "newSecret" ? undefined : common("saved");
  return (
    <ConfirmDialog
      title={t(change)}
      submitLabel={t(change)}
      isDestructive={change !== "enableRobot"}
      success={change === "deleteRobot" ? t("robotDeleted") : saved}
      submit={() => apply(robot, change)}
      onDone={({ secret }) => (secret ? onSecret({ ...robot, secret }) : onClose())}
      onClose={onClose}
    >
      {t(`${change}Warning`, { name: robot.name })}
    </ConfirmDialog>
  );
}

async function apply(shown: ApiRobot, change: RobotChange): Promise<ApiRobotSecret> {
  const params = { robot: shown.id };
  if (change === "newSecret") {
    return ifUnchanged("GET /robots/:robot", { params, shown }, (headers) =>
      send("PATCH /robots/:robot", { params, body: {}, headers }),
    );
  }
  if (change === "deleteRobot") {
    await deleteRecord("DELETE /robots/:robot", { params, shown });
  } else {
    const isOn = change === "enableRobot";
    await switchRecord(
      "PUT /robots/:robot",
      { params, shown },
      { isOn, fields: { disable: !isOn } },
    );
  }
  return {};
}
