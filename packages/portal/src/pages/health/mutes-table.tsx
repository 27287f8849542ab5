// Lists the mutes, including those that match no finding at the moment.

import { Button, Text } from "@mantine/core";
import type { ApiHealthMute, ApiHealthReport } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useAction } from "../../api/queries.ts";
import { LocalTable } from "../../components/data-table.tsx";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useCheckTitle } from "./check-titles.ts";
import { useText } from "./messages.ts";

export function MutesTable({ report }: { readonly report: ApiHealthReport }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const titleOf = useCheckTitle(report);
  const { dateTime } = useFormats();
  return (
    <LocalTable
      label={t("muted")}
      rows={report.mutes}
      rowKey={({ check, object = "" }) => `${check} ${object}`}
      empty={null}
      columns={[
        {
          title: t("check"),
          cell: ({ check, object }) => twoLines(titleOf(check), object ?? t("allFindings")),
        },
        {
          title: t("reason"),
          cell: ({ reason, username, until }) =>
            twoLines(reason, t("mutedBy", { username, time: dateTime(new Date(until)) })),
        },
        { title: common("actions"), align: "right", cell: (mute) => <Unmute {...mute} /> },
      ]}
    />
  );
}

function twoLines(text: string, detail: string): ReactNode {
  return (
    <div className="wrap-anywhere">
      {text}
      <Text size="xs" c="dimmed">
        {detail}
      </Text>
    </div>
  );
}

function Unmute({ check, object }: ApiHealthMute): ReactNode {
  const t = useText();
  const unmute = useAction(() => send("DELETE /system/health/mutes", { query: { check, object } }));
  return (
    <Button variant="default" size="xs" loading={unmute.isPending} onClick={() => unmute.mutate()}>
      {t("unmute")}
    </Button>
  );
}
