// Shows a robot's new secret, which the API returns only once.

import { Alert, Button, Group, Stack, Text } from "@mantine/core";
import { type ApiRobotCreated, pullSecretName, pullSecretYaml } from "@sampan/registry/schema";
import { Download } from "lucide-react";
import type { ReactNode } from "react";
import { useSession } from "../../api/session.ts";
import { CopyLine } from "../../components/code.tsx";
import { Dialog } from "../../components/dialogs.tsx";
import { ShownOnce } from "../../components/leave-guard.tsx";
import { saveFile } from "../../components/save-file.ts";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { loginCommand } from "../browse/commands.ts";
import { useText } from "./messages.ts";

export type RobotSecret = Pick<ApiRobotCreated, "name" | "secret" | "expires_at">;

export function RobotSecretDialog({
  robot,
  onClose,
}: {
  robot: RobotSecret;
  onClose: () => void;
}): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { dateTime } = useFormats();
  const { registryHost } = useSession();
  const name = pullSecretName(robot.name);
  const command = loginCommand("docker", registryHost, robot.name);
  const expiry = new Date(robot.expires_at * 1000);
  const lines = [
    { title: common("name"), text: robot.name, copy: t("copyName") },
    { title: t("secret"), text: robot.secret, copy: t("copySecret") },
    { title: t("loginCommand"), text: command, copy: t("copyCommand") },
  ];
  return (
    <Dialog title={t("secretTitle")} size="lg" onClose={onClose}>
      <Stack>
        <ShownOnce>
          <Alert color="yellow">{t("secretOnce")}</Alert>
        </ShownOnce>
        {lines.map(({ title, text, copy }) => (
          <div key={title}>
            <Text size="sm" fw={500} mb={4}>
              {title}
            </Text>
            <CopyLine text={text} label={copy} />
          </div>
        ))}
        <div>
          <Button
            variant="default"
            leftSection={<Download size={16} />}
            onClick={() => saveFile(`${name}.yaml`, pullSecretYaml(registryHost, robot))}
          >
            {t("downloadSecret")}
          </Button>
          <Text size="xs" c="dimmed" mt={4} className="wrap-anywhere">
            {t("downloadSecretHint", { name })}
          </Text>
        </div>
        <Group justify="space-between">
          <Text size="sm" c="dimmed">
            {expiry.getTime() > 0 && t("expiresOn", { date: dateTime(expiry) })}
          </Text>
          <Button onClick={onClose}>{t("done")}</Button>
        </Group>
      </Stack>
    </Dialog>
  );
}
