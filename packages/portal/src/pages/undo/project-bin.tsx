// A project's recycle bin: its entries, and the restore jobs that have run in the project.

import { Badge, Button, Checkbox, Group, Menu, Stack, Text } from "@mantine/core";
import type { ApiRestoreRequest, ApiTrashEntry } from "@sampan/registry/schema";
import { ArchiveRestore, Trash2, Undo2 } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { usePage } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { FormDialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { EmptyState } from "../../components/states.tsx";
import { RowMenu, Toolbar } from "../../components/toolbar.tsx";
import { Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { shortDigest } from "../artifact/artifact-facts.ts";
import { causeText, PastArtifact } from "./change-parts.tsx";
import { EmptyDialog } from "./empty-dialog.tsx";
import { BinFigures } from "./figures.tsx";
import { InUseDialog } from "./in-use.tsx";
import { useText } from "./messages.ts";
import { reportPurge, restoreEntry } from "./outcomes.tsx";
import { TurnOnSuggestion } from "./period.tsx";
import { RestoreJobs } from "./restore-jobs.tsx";
import { RestoreDialog, RestoreToTimeButton } from "./restore-plan.tsx";

type OpenDialog =
  | { readonly type: "restore" | "purge"; readonly entry: ApiTrashEntry }
  | { readonly type: "undo"; readonly selection: ApiRestoreRequest }
  | { readonly type: "empty" };

export function ProjectBin(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes } = useFormats();
  const { project, can, limitOf } = useProject();
  const params = { project: project.name };
  const list = useListState();
  const entries = usePage("GET /projects/:project/trash", {
    params,
    query: { ...list.query, search: list.search.trim() },
  });
  const [open, setOpen] = useState<OpenDialog | null>(null);
  const close = (): void => setOpen(null);
  const canRestore = can("repository:push");
  const isWhole = !limitOf("repository:push");
  const canPurge = can("project:delete");
  const columns: (Column<ApiTrashEntry> | false)[] = [
    {
      title: t("artifact"),
      cell: (entry) => (
        <>
          <Entry entry={entry} />
          <Text size="xs" c="dimmed" hiddenFrom="sm">
            {causeText(entry.cause)} · {t("expires")} <Time value={entry.expiry_time} />
          </Text>
        </>
      ),
    },
    {
      title: common("size"),
      align: "right",
      visibleFrom: "sm",
      cell: ({ size }) => <span className="nowrap">{bytes(size)}</span>,
    },
    {
      title: t("cause"),
      visibleFrom: "sm",
      cell: ({ cause, user }) => (
        <>
          {causeText(cause)}
          <Text size="xs" c="dimmed" className="wrap-anywhere">
            {user}
          </Text>
        </>
      ),
    },
    {
      title: t("deletedAt"),
      visibleFrom: "md",
      cell: (entry) => <Time value={entry.deletion_time} />,
    },
    { title: t("expires"), visibleFrom: "sm", cell: (entry) => <Time value={entry.expiry_time} /> },
    canRestore && {
      title: common("actions"),
      align: "right",
      cell: (entry) => <EntryActions entry={entry} onOpen={setOpen} />,
    },
  ];
  const actions = (
    <>
      <RestoreToTimeButton />
      {canPurge && (
        // With a filter, the button would seem to purge only the rows that are shown.
        <Button
          variant="default"
          disabled={!entries.data?.total || list.search !== ""}
          onClick={() => setOpen({ type: "empty" })}
        >
          {t("emptyBin")}
        </Button>
      )}
    </>
  );
  return (
    <>
      <TurnOnSuggestion />
      {isWhole && <BinFigures />}
      <Toolbar list={list} placeholder={t("filter")} actions={actions} />
      <Stack gap="lg">
        <DataTable
          label={t("bin")}
          query={entries}
          list={list}
          columns={columns}
          rowKey={({ id }) => id}
          empty={<EmptyState icon={ArchiveRestore} title={t("isEmpty")} hint={t("isEmptyHint")} />}
        />
        {canRestore && isWhole && <RestoreJobs project={project.name} />}
      </Stack>
      {open?.type === "restore" && <RestoreEntryDialog entry={open.entry} onClose={close} />}
      {open?.type === "undo" && <RestoreDialog selection={open.selection} onClose={close} />}
      {open?.type === "purge" && (
        <InUseDialog
          findInUse={() => {
            const { repository, digest } = open.entry;
            const query = { repository: repository.slice(project.name.length + 1), digest };
            return [send("GET /projects/:project/trash/in-use", { params, query })];
          }}
          title={t("purge")}
          submitLabel={t("purge")}
          submit={() =>
            send("DELETE /projects/:project/trash/entries/:id", {
              params: { ...params, id: open.entry.id },
            }).then(reportPurge)
          }
          onClose={close}
        >
          <Entry entry={open.entry} />
          <Text inherit mt="sm">
            {t(open.entry.present ? "purgePresentWarning" : "cannotUndo")}
          </Text>
        </InUseDialog>
      )}
      {open?.type === "empty" && <EmptyDialog onClose={close} />}
    </>
  );
}

function Entry({ entry }: { entry: ApiTrashEntry }): ReactNode {
  const t = useText();
  const counts = {
    children: entry.child_count,
    accessories: entry.accessory_count,
    labels: entry.labels.length,
  };
  const parts = (["children", "accessories", "labels"] as const).filter((part) => counts[part] > 0);
  return (
    <Text size="sm" component="div">
      <PastArtifact {...entry} />
      {entry.present && (
        <Badge color="gray">{t(entry.kind === "tag" ? "onlyTag" : "present")}</Badge>
      )}
      {entry.kind === "artifact" && (
        <Text size="xs" c="dimmed">
          {parts.map((part) => t(part, { count: counts[part] })).join(" · ")}
        </Text>
      )}
    </Text>
  );
}

/** Selects everything that was deleted together with the entry. Returns null for a single deletion. */
function wholeDeletionOf(
  { cause, repository }: ApiTrashEntry,
  project: string,
): ApiRestoreRequest | null {
  const { type, execution_id: id, remote = false } = cause;
  if (type === "repository-deletion") return { repository };
  if (id === undefined) return null;
  if (type === "retention") return { project, retention_execution: id };
  return type === "replication" ? { project, replication_execution: id, remote } : null;
}

function EntryActions({
  entry,
  onOpen,
}: {
  entry: ApiTrashEntry;
  onOpen: (dialog: OpenDialog) => void;
}): ReactNode {
  const t = useText();
  const { project, can, limitOf } = useProject();
  const deletion = wholeDeletionOf(entry, project.name);
  const selection = deletion?.repository || !limitOf("repository:push") ? deletion : null;
  const canPurge = can("project:delete");
  return (
    <Group gap={4} justify="flex-end" wrap="nowrap">
      <Button
        variant="default"
        size="compact-sm"
        onClick={() => onOpen({ type: "restore", entry })}
      >
        {t("restore")}
      </Button>
      {(selection || canPurge) && (
        <RowMenu name={entry.tags[0] ?? shortDigest(entry.digest)}>
          {selection && (
            <Menu.Item
              leftSection={<Undo2 size={15} />}
              onClick={() => onOpen({ type: "undo", selection })}
            >
              {t(selection.repository ? "restoreRepository" : "undoExecution")}
            </Menu.Item>
          )}
          {canPurge && (
            <Menu.Item
              color="red"
              leftSection={<Trash2 size={15} />}
              onClick={() => onOpen({ type: "purge", entry })}
            >
              {t("purge")}
            </Menu.Item>
          )}
        </RowMenu>
      )}
    </Group>
  );
}

function RestoreEntryDialog({
  entry,
  onClose,
}: {
  entry: ApiTrashEntry;
  onClose: () => void;
}): ReactNode {
  const t = useText();
  const { project } = useProject();
  const [overwrite, setOverwrite] = useState(false);
  return (
    <FormDialog
      title={t("restore")}
      submitLabel={t("restore")}
      submit={() => restoreEntry(project.name, { id: entry.id, overwrite })}
      onClose={onClose}
    >
      <Entry entry={entry} />
      <Text size="sm">{t("likePush")}</Text>
      {entry.tag_count > 0 && (
        <Checkbox
          label={t("overwrite")}
          description={t("overwriteHint")}
          checked={overwrite}
          onChange={(event) => setOverwrite(event.currentTarget.checked)}
        />
      )}
    </FormDialog>
  );
}
