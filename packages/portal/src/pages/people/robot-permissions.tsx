// Summarises a robot's permissions in a few words, and lists all of them on a click.

import { Anchor, Group, Stack, Text } from "@mantine/core";
import type { ApiRobot } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { Dialog } from "../../components/dialogs.tsx";
import { useText } from "./messages.ts";
import { byResource, usePermissionName } from "./permission-names.ts";
import { accessOf, allProjects, presetOf } from "./robot-access.ts";

export function RobotPermissions({ robot }: { robot: ApiRobot }): ReactNode {
  const t = useText();
  const nameOf = usePermissionName();
  const [isOpen, setOpen] = useState(false);
  const { system, grants } = accessOf(robot.permissions);
  const scopes = grants.map(({ projects, permissions, repositories }) => {
    const names = projects.map((name) => (name === allProjects ? t("allProjects") : name));
    const title = names.join(", ");
    const short = names.length > 2 ? t("projectCount", { count: names.length }) : title;
    const limit = repositories ? ` (${repositories.join(", ")})` : "";
    return { title: title + limit, short, limit, permissions };
  });
  if (system.length > 0)
    scopes.push({ title: t("system"), short: t("system"), limit: "", permissions: system });
  if (scopes.length === 0)
    return (
      <Text inherit c="dimmed">
        {t("noPermissions")}
      </Text>
    );

  const summaries = scopes.map(({ short, limit, permissions }) => {
    const preset = presetOf(permissions);
    const what =
      preset === "custom" ? t("permissionCount", { count: permissions.length }) : t(preset);
    return (robot.level === "project" ? what : `${short}: ${what}`) + limit;
  });
  return (
    <>
      <Anchor
        component="button"
        type="button"
        ta="left"
        display="block"
        miw={84}
        title={t("showPermissions")}
        onClick={() => setOpen(true)}
      >
        <Text span inherit lineClamp={3} style={{ whiteSpace: "pre-line" }}>
          {summaries.join("\n")}
        </Text>
      </Anchor>
      {isOpen && (
        <Dialog
          title={t("permissionsOf", { name: robot.name })}
          size="lg"
          onClose={() => setOpen(false)}
        >
          <Stack>
            {scopes.map(({ title, permissions }) => (
              <Stack key={title + permissions.join()} gap={4}>
                <Text size="sm" fw={600} className="wrap-anywhere">
                  {title}
                </Text>
                {byResource(permissions).map(({ resource, actions }) => (
                  <Group key={resource} gap="xs" wrap="nowrap" align="flex-start">
                    <Text size="sm" c="dimmed" flex="0 0 10rem">
                      {nameOf(resource)}
                    </Text>
                    <Text size="sm">{actions.map(nameOf).join(", ")}</Text>
                  </Group>
                ))}
              </Stack>
            ))}
          </Stack>
        </Dialog>
      )}
    </>
  );
}
