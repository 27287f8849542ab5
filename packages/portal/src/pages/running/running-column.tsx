// The column that shows where the images of a list run. Its link opens their nodes, and a way to block them.

import { Anchor, Button, Group, Stack, Text } from "@mantine/core";
import type { ApiRunning } from "@sampan/registry/schema";
import { Ban } from "lucide-react";
import { type ReactNode, useState } from "react";
import { useSession } from "../../api/session.ts";
import type { Column } from "../../components/data-table.tsx";
import { Dialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { BlockDialog } from "../blocks/block-dialog.tsx";
import { useText as useBlockText } from "../blocks/messages.ts";
import { useRunningText } from "./messages.ts";
import { useNodeCount } from "./running-badge.tsx";
import { RunningNodes, type RunningTarget } from "./running-nodes.tsx";

interface Row {
  readonly repository_name?: string;
  readonly digest: string;
  readonly running?: ApiRunning;
}

/** There is no column if no node reports. */
export function useRunningColumn(rows: readonly Row[] | false | undefined): Column<Row> | false {
  const t = useRunningText();
  const isReported = (rows || []).some(({ running }) => running !== undefined);
  const cell = ({ repository_name, digest, running }: Row): ReactNode =>
    running && <RunningCell repository={repository_name} digest={digest} running={running} />;
  return isReported && { title: t("running"), cell };
}

export function RunningCell({
  running,
  ...target
}: RunningTarget & { readonly running: ApiRunning }): ReactNode {
  const t = useRunningText();
  const countOf = useNodeCount();
  const [isOpen, setOpen] = useState(false);
  if (running.nodes === 0) {
    return (
      <Text inherit c="dimmed" className="nowrap">
        {t("notRunning")}
      </Text>
    );
  }
  return (
    <>
      <Anchor component="button" inherit fw={500} className="nowrap" onClick={() => setOpen(true)}>
        {countOf(running)}
      </Anchor>
      <Text size="xs" c="dimmed" lineClamp={1} maw={180} className="wrap-anywhere">
        {running.node_names?.join(", ")}
      </Text>
      {isOpen && <NodesDialog {...target} onClose={() => setOpen(false)} />}
    </>
  );
}

function NodesDialog({
  onClose,
  ...target
}: RunningTarget & { readonly onClose: () => void }): ReactNode {
  const t = useRunningText();
  const blockText = useBlockText();
  const { isAdmin } = useSession();
  const [isBlocking, setBlocking] = useState(false);
  // The page is not stored in the URL, because the next dialog must start with its first.
  const [page, setPage] = useState(1);
  const list = { ...useListState({ prefix: "nodes-" }), page };
  const image = target.repository ? `${target.repository}@${target.digest}` : target.digest;
  if (isBlocking) return <BlockDialog image={image} onClose={onClose} />;
  return (
    <Dialog title={t("whereTitle")} size="xl" onClose={onClose}>
      <Stack gap="sm">
        <Group justify="space-between" align="flex-start">
          <Text size="sm" flex="1 1 280px" className="wrap-anywhere">
            {image}
          </Text>
          {isAdmin && (
            <Button
              variant="default"
              flex="none"
              leftSection={<Ban size={15} />}
              onClick={() => setBlocking(true)}
            >
              {blockText("blockImage")}
            </Button>
          )}
        </Group>
        <RunningNodes {...target} list={{ ...list, set: (to) => setPage(Number(to["page"])) }} />
      </Stack>
    </Dialog>
  );
}
