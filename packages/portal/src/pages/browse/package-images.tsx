// The images that contain a package, in the projects that the user can read.

import { Alert, Badge, Text } from "@mantine/core";
import type { ApiPackageItem, ApiPackageSearch } from "@sampan/registry/schema";
import { PackageSearch } from "lucide-react";
import type { ReactNode } from "react";
import { request } from "../../api/client.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { useRunningColumn } from "../running/running-column.tsx";
import { runningIn } from "../running/running-filter.tsx";
import { FoundImage, useImageSearch } from "./image-search.tsx";
import { useText } from "./search-messages.ts";

const gapKinds = ["not_scanned", "external", "incomplete"] as const;

/** `text` is a name, and optionally a version range. */
export function PackageImages({ text }: { readonly text: string }): ReactNode {
  const t = useText();
  const running = runningIn(useListState());
  const search = useImageSearch(
    ["packages", text, String(running)],
    (after, signal) =>
      request("GET /security/packages", { query: { name: text, running, after }, signal }),
    (body) => body.items,
  );
  const { rows, list, bodies } = search;
  const runningColumn = useRunningColumn(rows);
  if (search.placeholder !== null) return search.placeholder;

  const count = (kind: keyof ApiPackageSearch["images"]): number =>
    bodies.reduce((sum, { images }) => sum + images[kind], 0);
  const gaps = gapKinds.filter((kind) => count(kind) > 0);
  const columns: (Column<ApiPackageItem> | false)[] = [
    { title: t("image"), cell: (item) => <FoundImage item={item} /> },
    {
      title: t("package"),
      cell: (item) => (
        <div className="wrap-anywhere">
          {item.package}
          <Text size="xs" c="dimmed" lineClamp={2}>
            {item.type} · {item.path}
          </Text>
        </div>
      ),
    },
    {
      title: t("installed"),
      cell: (item) => (
        <div className="wrap-anywhere">
          {item.version}{" "}
          {item.uncertain && (
            <Badge color="gray" title={t("uncertainHint")}>
              {t("uncertain")}
            </Badge>
          )}
        </div>
      ),
    },
    runningColumn,
  ];
  return (
    <Section bare title={text} description={t("searchedImages", { images: count("searched") })}>
      {search.failure}
      {gaps.length > 0 && (
        <Alert color="yellow" title={t("maybeMore")} mb="sm">
          {gaps.map((kind) => (
            <div key={kind}>{t(kind, { images: count(kind) })}</div>
          ))}
        </Alert>
      )}
      <LocalTable
        label={t("containing", { text })}
        rows={rows}
        list={list}
        columns={columns}
        rowKey={(item) => rows.indexOf(item)}
        empty={
          <EmptyState icon={PackageSearch} title={t("noneContain")} hint={t("noneAffectedHint")} />
        }
      />
      {search.progress}
    </Section>
  );
}
