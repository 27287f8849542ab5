// The images that run, in the projects that the user can read, and those that this registry does not have.

import { Badge, NativeSelect, Text } from "@mantine/core";
import { type ApiRunningImage, runningStatusSchema } from "@sampan/registry/schema";
import { CircleQuestionMark, Play } from "lucide-react";
import type { ReactNode } from "react";
import { noSessionRenewal } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { useRefresh } from "../../components/clock.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { pageSize, useListState } from "../../components/list-state.ts";
import { PageHeader } from "../../components/page.tsx";
import { EmptyState, Loaded } from "../../components/states.tsx";
import { Toolbar } from "../../components/toolbar.tsx";
import { SeverityBadge, ShortDigest, useFormats } from "../../components/values.tsx";
import { ImageLink } from "../security/admin/image-link.tsx";
import { useRunningText } from "./messages.ts";
import { RunningBadge } from "./running-badge.tsx";
import { RunningCell } from "./running-column.tsx";

const statuses = runningStatusSchema.enum;

export function RunningPage(): ReactNode {
  const t = useRunningText();
  return (
    <>
      <PageHeader title={t("title")} description={t("hint")} />
      <RunningList />
    </>
  );
}

export function RunningList(): ReactNode {
  const t = useRunningText();
  const { number } = useFormats();
  const list = useListState();
  const status = statuses.find((each) => each === list.get("status"));
  const images = useJson("GET /running/images", {
    query: { page: list.page, page_size: pageSize, status },
    headers: noSessionRenewal,
  });
  useRefresh(images);
  const columns: Column<ApiRunningImage>[] = [
    { title: t("image"), cell: (image) => <ImageName image={image} /> },
    { title: t("scan"), cell: (image) => <ScanState image={image} /> },
    { title: t("running"), cell: (image) => <Nodes image={image} /> },
    {
      title: t("containers"),
      align: "right",
      visibleFrom: "sm",
      cell: ({ running }) => number(running.containers),
    },
  ];
  return (
    <>
      <Toolbar>
        <NativeSelect
          aria-label={t("scan")}
          data={[
            { value: "", label: t("anyStatus") },
            ...statuses.map((value) => ({ value, label: t(value) })),
          ]}
          value={status ?? ""}
          onChange={(event) => list.set({ status: event.currentTarget.value })}
        />
      </Toolbar>
      <Loaded query={images}>
        {({ items, totals: { scanned, not_scanned, unknown }, reported }) => (
          <LocalTable
            label={t("title")}
            rows={items}
            total={
              status === undefined
                ? scanned + not_scanned + unknown
                : { scanned, "not-scanned": not_scanned, unknown }[status]
            }
            list={list}
            columns={columns}
            rowKey={({ repository_name, digest }) => `${repository_name}@${digest}`}
            empty={
              <EmptyState
                icon={Play}
                title={t(reported ? "none" : "noReports")}
                hint={t(reported ? "noneHint" : "noReportsHint")}
              />
            }
          />
        )}
      </Loaded>
    </>
  );
}

interface Props {
  readonly image: ApiRunningImage;
}

function ImageName({ image }: Props): ReactNode {
  const t = useRunningText();
  const { repository_name: repository, digest, tags, status, name } = image;
  if (status !== "unknown" && repository !== undefined)
    return <ImageLink repository={repository} digest={digest} tags={tags} />;
  return (
    <div className="wrap-anywhere">
      <Text inherit fw={500} lineClamp={2}>
        {repository ?? name}
      </Text>
      <Text size="xs" c="dimmed">
        <ShortDigest digest={digest} /> · {t(repository === undefined ? "foreign" : "deleted")}
      </Text>
    </div>
  );
}

function ScanState({ image: { status, severity } }: Props): ReactNode {
  const t = useRunningText();
  if (severity !== undefined) return <SeverityBadge severity={severity} />;
  return (
    <Badge color="yellow" leftSection={<CircleQuestionMark size={13} />}>
      {t(status)}
    </Badge>
  );
}

function Nodes({ image: { status, repository_name, digest, running } }: Props): ReactNode {
  const { isAdmin } = useSession();
  if (status !== "unknown")
    return <RunningCell repository={repository_name} digest={digest} running={running} />;
  return isAdmin ? (
    <RunningCell digest={digest} running={running} />
  ) : (
    <RunningBadge running={running} />
  );
}
