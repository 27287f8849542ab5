// All tags of one artifact.

import { ActionIcon, Button, Group } from "@mantine/core";
import { artifactParams, artifactRoute } from "@sampan/registry/api";
import type { ApiTag } from "@sampan/registry/schema";
import { History, Tag } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { usePage } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { CopyButton } from "../../components/code.tsx";
import { DataTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { batchOf } from "../../components/selection.ts";
import { EmptyState } from "../../components/states.tsx";
import { Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { tagHistoryLink } from "../../links.ts";
import { ImmutableMark } from "./artifact-badges.tsx";
import { type ArtifactProps, usePullCommands } from "./artifact-queries.ts";
import { useText } from "./messages.ts";
import { RemoveTagDialog } from "./tag-dialogs.tsx";

export function TagsTab(props: ArtifactProps): ReactNode {
  const { repository, artifact } = props;
  const t = useText();
  const common = useCommonText();
  const { can } = useProject();
  const commandsOf = usePullCommands(repository);
  const list = useListState({ defaultSort: "name" });
  const query = usePage(`GET ${artifactRoute}/tags`, {
    params: artifactParams(repository, artifact.digest),
    query: { ...list.query, with_immutable_status: true },
  });
  const [removing, setRemoving] = useState<string | null>(null);
  const name = (tag: ApiTag): ReactNode => (
    <Group gap={6} fw={600} className="wrap-anywhere">
      {tag.name}
      {tag.immutable && <ImmutableMark />}
    </Group>
  );
  const actions = (tag: ApiTag): ReactNode => (
    <Group gap="xs" justify="flex-end" wrap="nowrap">
      <CopyButton text={commandsOf(artifact, tag.name)[0].command} label={t("copyPullCommand")} />
      <ActionIcon
        component={Link}
        to={tagHistoryLink(repository, tag.name)}
        variant="subtle"
        color="gray"
        title={t("tagHistory")}
      >
        <History size={16} />
      </ActionIcon>
      {can("tag:delete") && (
        <Button
          variant="default"
          size="compact-sm"
          aria-label={t("removeNamedTag", { tag: tag.name })}
          disabled={tag.immutable}
          onClick={() => setRemoving(tag.name)}
        >
          {common("remove")}
        </Button>
      )}
    </Group>
  );
  return (
    <>
      <DataTable
        label={t("tags")}
        query={query}
        list={list}
        rowKey={(tag) => tag.name}
        empty={<EmptyState icon={Tag} title={t("noTags")} hint={t("untaggedHint")} />}
        columns={[
          { title: t("tag"), sort: "name", cell: name },
          { title: t("pushed"), sort: "push_time", cell: (tag) => <Time value={tag.push_time} /> },
          {
            title: t("pulled"),
            sort: "pull_time",
            visibleFrom: "sm",
            cell: (tag) => <Time value={tag.pull_time} />,
          },
          { title: common("actions"), align: "right", cell: actions },
        ]}
      />
      {removing !== null && (
        <RemoveTagDialog
          repository={repository}
          batch={batchOf({ name: removing, artifact })}
          onClose={() => setRemoving(null)}
        />
      )}
    </>
  );
}
