// The nodes and containers that run one image.

import { Stack, Text } from "@mantine/core";
import { artifactParams, artifactRoute } from "@sampan/registry/api";
import type { ApiRunningNode, ApiRunningNodes } from "@sampan/registry/schema";
import type { UseQueryResult } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useRead } from "../../api/queries.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { type ListState, pageSize } from "../../components/list-state.ts";
import { Loaded } from "../../components/states.tsx";
import { Time, useFormats } from "../../components/values.tsx";
import { useRunningText } from "./messages.ts";

export interface RunningTarget {
  /** Absent if no repository has the image. */
  readonly repository?: string | undefined;
  readonly digest: string;
}

function useNodes(
  { repository, digest }: RunningTarget,
  page: number,
): UseQueryResult<ApiRunningNodes> {
  const endpoint = repository
    ? (`GET ${artifactRoute}/running` as const)
    : "GET /running/images/:digest";
  const params = repository ? artifactParams(repository, digest) : { digest };
  const query = { page, page_size: pageSize };
  const parse = (response: Response) => response.json();
  return useRead(endpoint, { params, query }, { kind: "page", parse });
}

export function RunningNodes({
  list,
  ...target
}: RunningTarget & { readonly list: ListState }): ReactNode {
  const t = useRunningText();
  const { number } = useFormats();
  const query = useNodes(target, list.page);
  const columns: Column<ApiRunningNode>[] = [
    {
      title: t("node"),
      cell: ({ name, source_name }) => (
        <div className="wrap-anywhere">
          <Text inherit fw={500} miw={70}>
            {name}
          </Text>
          <Text size="xs" c="dimmed">
            {source_name}
          </Text>
        </div>
      ),
    },
    {
      title: t("containers"),
      cell: ({ containers, container_names: names }) => (
        <Text inherit className="wrap-anywhere" miw={110}>
          {names.join(", ")}
          {containers > names.length && ` +${number(containers - names.length)}`}
        </Text>
      ),
    },
    { title: t("confirmed"), cell: (node) => <Time value={node.confirmed_time} /> },
  ];
  return (
    <Loaded query={query}>
      {({ nodes, containers, items }) => (
        <Stack gap="xs">
          <Text size="sm">
            {nodes === 0
              ? t("noNodes")
              : t("counts", { nodes: number(nodes), containers: number(containers) })}
          </Text>
          {nodes > 0 && items === undefined && (
            <Text size="sm" c="dimmed">
              {t("namesHidden")}
            </Text>
          )}
          {nodes > 0 && items !== undefined && (
            <LocalTable
              label={t("whereTitle")}
              rows={items}
              total={nodes}
              list={list}
              columns={columns}
              rowKey={({ source, node }) => `${source} ${node}`}
              empty={null}
            />
          )}
        </Stack>
      )}
    </Loaded>
  );
}
