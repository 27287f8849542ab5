// The robots of the system and of a project.

import { Badge, Button, Menu, Text } from "@mantine/core";
import type { ApiProject, ApiRobot } from "@sampan/registry/schema";
import { Bot, Plus } from "lucide-react";
import { type ReactNode, useState } from "react";
import { usePage } from "../../api/queries.ts";
import { useCan, useProject } from "../../api/session.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { contains, useListState } from "../../components/list-state.ts";
import { PageHeader } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { RowMenu, Toolbar } from "../../components/toolbar.tsx";
import { Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { type RobotChange, RobotChangeDialog } from "./robot-change-dialog.tsx";
import { RobotDialog } from "./robot-dialog.tsx";
import { RobotPermissions } from "./robot-permissions.tsx";
import { type RobotSecret, RobotSecretDialog } from "./robot-secret-dialog.tsx";
import { useWorkloadText } from "./workload-messages.ts";
import { WorkloadRulesDialog } from "./workload-rules-dialog.tsx";

export function SystemRobotsPage(): ReactNode {
  return <Robots project={null} />;
}

export function ProjectRobotsPage(): ReactNode {
  return <Robots project={useProject().project} />;
}

type OpenDialog =
  | { readonly type: "form"; readonly robot: ApiRobot | null }
  | { readonly type: "change"; readonly robot: ApiRobot; readonly change: RobotChange }
  | { readonly type: "identities"; readonly robot: ApiRobot }
  | { readonly type: "secret"; readonly secret: RobotSecret };

function Robots({ project }: { project: ApiProject | null }): ReactNode {
  const can = useCan();
  const t = useText();
  const common = useCommonText();
  const { dateTime } = useFormats();
  const list = useListState({ defaultSort: "name" });
  const scope = project ? `Level=project,ProjectID=${project.project_id}` : "Level=system";
  // The API searches names without their prefix, which is `robot$` by default.
  const byName = contains("name", list.search.replace(/^.*\$/, ""));
  const robots = usePage("GET /robots", {
    query: { ...list.query, q: byName ? `${scope},${byName}` : scope },
  });
  const [open, setOpen] = useState<OpenDialog | null>(null);
  const close = (): void => setOpen(null);
  const showSecret = (secret: RobotSecret): void => setOpen({ type: "secret", secret });

  const columns: (Column<ApiRobot> | false)[] = [
    {
      title: common("name"),
      sort: "name",
      cell: (robot) => (
        <div className="wrap-anywhere">
          <Text inherit fw={600} miw={130}>
            {robot.name}
          </Text>
          <Text size="xs" c="dimmed" lineClamp={2}>
            {robot.description}
          </Text>
        </div>
      ),
    },
    { title: common("status"), cell: (robot) => <RobotStatus robot={robot} /> },
    {
      title: t("permissions"),
      visibleFrom: "sm",
      cell: (robot) => <RobotPermissions robot={robot} />,
    },
    {
      title: t("expires"),
      visibleFrom: "sm",
      cell: ({ expires_at: seconds }) => {
        if (seconds === -1) return t("neverExpires");
        const expiry = new Date(seconds * 1000);
        return Number.isNaN(expiry.getTime()) ? "∞" : dateTime(expiry);
      },
    },
    {
      title: common("created"),
      sort: "creation_time",
      visibleFrom: "lg",
      cell: (robot) => <Time value={robot.creation_time} />,
    },
    (can("robot:read") || can("robot:update") || can("robot:delete")) && {
      title: common("actions"),
      align: "right",
      cell: (robot) => <RobotMenu robot={robot} onOpen={setOpen} />,
    },
  ];
  const create = can("robot:create") && (
    <Button leftSection={<Plus size={16} />} onClick={() => setOpen({ type: "form", robot: null })}>
      {t("newRobot")}
    </Button>
  );
  return (
    <>
      {!project && (
        <PageHeader title={t("robots")} description={t("systemRobotsHint")} actions={create} />
      )}
      <Toolbar list={list} actions={project && create} />
      <DataTable
        label={t("robots")}
        query={robots}
        list={list}
        columns={columns}
        rowKey={(robot) => robot.id}
        empty={<EmptyState icon={Bot} title={t("noRobots")} hint={t("noRobotsHint")} />}
      />
      {open?.type === "form" && (
        <RobotDialog
          robot={open.robot}
          project={project?.name ?? null}
          onSecret={showSecret}
          onClose={close}
        />
      )}
      {open?.type === "change" && (
        <RobotChangeDialog
          robot={open.robot}
          change={open.change}
          onSecret={showSecret}
          onClose={close}
        />
      )}
      {open?.type === "identities" && <WorkloadRulesDialog robot={open.robot} onClose={close} />}
      {open?.type === "secret" && <RobotSecretDialog robot={open.secret} onClose={close} />}
    </>
  );
}

function RobotStatus({ robot }: { robot: ApiRobot }): ReactNode {
  const t = useText();
  const common = useCommonText();
  if (robot.disable) return <Badge color="gray">{common("disabled")}</Badge>;
  const isExpired = robot.expires_at !== -1 && robot.expires_at * 1000 <= Date.now();
  return <Badge color={isExpired ? "red" : "green"}>{t(isExpired ? "expired" : "active")}</Badge>;
}

function RobotMenu({
  robot,
  onOpen,
}: {
  robot: ApiRobot;
  onOpen: (dialog: OpenDialog) => void;
}): ReactNode {
  const t = useText();
  const common = useCommonText();
  const workload = useWorkloadText();
  const can = useCan();
  const ask = (change: RobotChange): void => onOpen({ type: "change", robot, change });
  return (
    <RowMenu name={robot.name}>
      {can("robot:update") && (
        <Menu.Item onClick={() => onOpen({ type: "form", robot })}>{common("edit")}</Menu.Item>
      )}
      {can("robot:update") && (
        <Menu.Item onClick={() => ask("newSecret")}>{t("newSecret")}</Menu.Item>
      )}
      {can("robot:read") && (
        <Menu.Item onClick={() => onOpen({ type: "identities", robot })}>
          {workload("title")}
        </Menu.Item>
      )}
      {/* The API cannot update a robot whose projects were all deleted, unless it gets new ones. */}
      {can("robot:update") && robot.permissions.length > 0 && (
        <Menu.Item onClick={() => ask(robot.disable ? "enableRobot" : "disableRobot")}>
          {t(robot.disable ? "enable" : "disable")}
        </Menu.Item>
      )}
      {can("robot:delete") && (
        <Menu.Item color="red" onClick={() => ask("deleteRobot")}>
          {common("delete")}
        </Menu.Item>
      )}
    </RowMenu>
  );
}
