// Lists the blocked images, and lifts their blocks.

import { Button, Text } from "@mantine/core";
import type { ApiBlock } from "@sampan/registry/schema";
import { ShieldBan } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { notify, useJson, usePage } from "../../api/queries.ts";
import { DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { ShortDigest, Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { live } from "../cluster/figures.ts";
import { BlockDialog } from "./block-dialog.tsx";
import { useText } from "./messages.ts";
import { PendingCell, PendingProblems } from "./pending-nodes.tsx";

const imageWidthMin = { base: 110, sm: 200 };

export function BlocksPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState({});
  const { page, page_size } = list.query;
  const blocks = usePage("GET /system/blocks", { query: { page, page_size } });
  const confirmations = useJson("GET /system/p2p/pending-blocks", live);
  // An old count could claim that every node has a block.
  const pending = confirmations.isError ? undefined : confirmations.data;
  const [open, setOpen] = useState<ApiBlock | "new" | null>(null);
  const close = (): void => setOpen(null);
  return (
    <Section
      title={t("title")}
      description={t("hint")}
      actions={<Button onClick={() => setOpen("new")}>{t("blockImage")}</Button>}
      bare
    >
      <PendingProblems pending={pending} />
      <DataTable
        label={t("title")}
        query={blocks}
        list={list}
        columns={[
          {
            title: t("image"),
            cell: ({ image, digest, repositories, reason }) => (
              <Text size="sm" component="div" miw={imageWidthMin} className="wrap-anywhere">
                <div>{image}</div>
                <ShortDigest digest={digest} />
                <Text size="xs" c="dimmed" hiddenFrom="sm">
                  {reason}
                </Text>
                {repositories && (
                  <Text size="xs" c="dimmed">
                    {t("received", { repositories: repositories.join(", ") })}
                  </Text>
                )}
              </Text>
            ),
          },
          {
            title: t("reason"),
            visibleFrom: "sm",
            cell: ({ reason }) => <span className="wrap-anywhere">{reason}</span>,
          },
          {
            title: t("pending"),
            cell: ({ digest }) =>
              confirmations.isError ? (
                common("Unknown")
              ) : (
                <PendingCell digest={digest} pending={pending} />
              ),
          },
          { title: t("by"), visibleFrom: "md", cell: ({ actor }) => actor },
          {
            title: t("time"),
            visibleFrom: "sm",
            cell: (block) => <Time value={block.creation_time} />,
          },
          {
            title: common("actions"),
            align: "right",
            cell: (block) => (
              <Button variant="default" size="xs" onClick={() => setOpen(block)}>
                {t("unblock")}
              </Button>
            ),
          },
        ]}
        rowKey={({ source = "", digest }) => `${source} ${digest}`}
        empty={<EmptyState icon={ShieldBan} title={t("empty")} />}
      />
      {open === "new" && <BlockDialog onClose={close} />}
      {open !== null && open !== "new" && <UnblockDialog block={open} onClose={close} />}
    </Section>
  );
}

function UnblockDialog(props: {
  readonly block: ApiBlock;
  readonly onClose: () => void;
}): ReactNode {
  const { block, onClose } = props;
  const { digest, image, source } = block;
  const t = useText();
  const finish = ([other]: readonly ApiBlock[]): void => {
    if (other === undefined) notify(t("unblocked"), "green");
    else notify(t("stillBlocked", { reason: other.reason }), "yellow");
    onClose();
  };
  return (
    <ConfirmDialog
      title={t("unblock")}
      submitLabel={t("unblock")}
      submit={() =>
        send("DELETE /system/blocks/:digest", { params: { digest }, query: { source } })
      }
      onDone={finish}
      onClose={onClose}
    >
      {t(source === undefined ? "unblockHint" : "unblockReceived", { name: image || digest })}
    </ConfirmDialog>
  );
}
