// Lists what an execution deleted or would delete, by repository.

import { Anchor, Text } from "@mantine/core";
import type { ApiRetentionDeletions, ApiRetentionExecution } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { usePage } from "../../api/queries.ts";
import { DataTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { isUnfinished, useFormats } from "../../components/values.tsx";
import { shortDigest } from "../artifact/artifact-facts.ts";
import { useText } from "./messages.ts";

/** The log of a repository has the rest. */
const namesMax = 20;

export interface DeletionsProps {
  readonly policy: number;
  readonly execution: ApiRetentionExecution;
  readonly onOpenLog: (task: { readonly id: number; readonly repository: string }) => void;
}

export function Deletions({ policy, execution, onOpenLog }: DeletionsProps): ReactNode {
  const t = useText();
  const { number } = useFormats();
  const list = useListState({ prefix: "deletions_" });
  const deletions = usePage("GET /retentions/:policy/executions/:execution/deletions", {
    params: { policy, execution: execution.id },
    query: list.query,
    isLive: isUnfinished(execution.status),
  });
  const title = t(execution.dry_run ? "wouldBeDeleted" : "DEL");
  const names = ({
    task_id: id,
    repository,
    items,
    complete,
  }: ApiRetentionDeletions): ReactNode => (
    <div className="wrap-anywhere">
      {items
        .slice(0, namesMax)
        .map(({ digest, tags }) => tags.replaceAll(",", ", ") || shortDigest(digest))
        .join(", ")}{" "}
      {items.length > namesMax && (
        <Anchor
          component="button"
          inherit
          underline="always"
          onClick={() => onOpenLog({ id, repository })}
        >
          {t("andMore", { number: number(items.length - namesMax) })}
        </Anchor>
      )}
      {!complete && (
        <Text size="xs" c="dimmed">
          {t("listIncomplete")}
        </Text>
      )}
    </div>
  );
  return (
    <DataTable
      label={title}
      query={deletions}
      list={list}
      rowKey={({ task_id }) => task_id}
      empty={null}
      columns={[
        {
          title: t("repository"),
          width: "35%",
          cell: ({ repository }) => <span className="wrap-anywhere">{repository}</span>,
        },
        { title, cell: names },
      ]}
    />
  );
}
