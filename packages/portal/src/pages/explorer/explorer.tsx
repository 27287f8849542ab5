// /explorer: lists the operations of the server's OpenAPI document.

import { Anchor, Badge, Button, Text } from "@mantine/core";
import { apiBase } from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import { Download } from "lucide-react";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { PageHeader } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { Toolbar } from "../../components/toolbar.tsx";
import { useText } from "./messages.ts";
import { OperationDialog } from "./operation-dialog.tsx";
import { matches, type OpenApi, type Operation, operationsOf } from "./operations.ts";

const methodColors: Readonly<Record<string, string>> = { GET: "blue", HEAD: "blue", DELETE: "red" };

export function ExplorerPage(): ReactNode {
  const t = useText();
  const list = useListState();
  const operations = useQuery({
    queryKey: ["openapi"],
    // The route's schema does not describe the OpenAPI format.
    queryFn: async () => operationsOf((await send("GET /openapi.json")) as OpenApi),
    staleTime: "static",
  });
  const open = operations.data?.find(({ id }) => id === list.get("operation"));
  const show = (operation: string): void => list.set({ operation, page: list.get("page") });
  const columns: Column<Operation>[] = [
    {
      title: t("method"),
      width: 90,
      cell: ({ method }) => <Badge color={methodColors[method] ?? "orange"}>{method}</Badge>,
    },
    {
      title: t("operation"),
      cell: ({ id, title, path }) => (
        <>
          <Anchor component="button" type="button" fw={500} ta="left" onClick={() => show(id)}>
            {title}
          </Anchor>
          <Text size="xs" c="dimmed" ff="monospace" className="wrap-anywhere">
            {path}
          </Text>
        </>
      ),
    },
    { title: t("access"), width: "36%", visibleFrom: "md", cell: ({ access }) => access },
  ];
  return (
    <>
      <PageHeader
        title={t("title")}
        description={t("description")}
        actions={
          <Button
            component="a"
            href={`${apiBase}/openapi.json`}
            download
            variant="default"
            leftSection={<Download size={16} />}
          >
            {t("document")}
          </Button>
        }
      />
      <Toolbar list={list} placeholder={t("filter")} />
      <Loaded query={operations}>
        {(all) => (
          <LocalTable
            label={t("title")}
            columns={columns}
            rows={all.filter((each) => matches(each, list.search))}
            rowKey={({ id }) => id}
            list={list}
            empty={null}
          />
        )}
      </Loaded>
      {open && <OperationDialog key={open.id} operation={open} onClose={() => show("")} />}
    </>
  );
}
