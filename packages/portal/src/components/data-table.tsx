// A table with sorting, paging, and loading, empty and error states.

import { Group, Pagination, Paper, Table, Text, UnstyledButton } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import { ArrowDown, ArrowUp, ChevronsUpDown, SearchX } from "lucide-react";
import { type Key, type ReactNode, useEffect } from "react";
import type { Page } from "../api/queries.ts";
import { useCommonText } from "../i18n/shared-messages.ts";
import { type ListState, pageSize } from "./list-state.ts";
import type { Selection } from "./selection.ts";
import { SelectionBar, SelectionCell } from "./selection-controls.tsx";
import { EmptyState, Loaded } from "./states.tsx";
import { useFormats } from "./values.tsx";

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ReactNode;
  /** The field to sort by when the title is clicked. */
  readonly sort?: string;
  readonly align?: "right";
  /** Hides the column on screens narrower than this. */
  readonly visibleFrom?: "sm" | "md" | "lg" | "xl";
  readonly width?: number | string;
}

export interface TableProps<Row> {
  /** Names the table for screen readers. */
  readonly label: string;
  /** A column that the user may not see can be given as `false`. */
  readonly columns: readonly (Column<Row> | false)[];
  readonly rowKey: (row: Row) => Key;
  /** Without it, the table has neither pages nor sorting. */
  readonly list?: ListState;
  /** Shown if there are no rows and the filter box is empty. */
  readonly empty: ReactNode;
}

interface SelectionProps<Row> {
  /** Gives each row a checkbox. */
  readonly selection?: Selection<Row>;
  /** The buttons that act on the selected rows. */
  readonly actions?: ReactNode;
}

/** Shows a list that the API pages. */
export function DataTable<Row>(
  props: TableProps<Row> & SelectionProps<Row> & { readonly query: UseQueryResult<Page<Row>> },
): ReactNode {
  return (
    <Paper withBorder className="table-frame">
      <Loaded query={props.query}>{(page) => <Rows {...props} page={page} />}</Loaded>
      {props.selection && <SelectionBar selection={props.selection}>{props.actions}</SelectionBar>}
    </Paper>
  );
}

/** Shows rows that are already loaded, filtered and sorted, one page at a time. With `total`, they are one page. */
export function LocalTable<Row>(
  props: TableProps<Row> & { readonly rows: readonly Row[]; readonly total?: number },
): ReactNode {
  const { list, rows, total } = props;
  const shown =
    list && total === undefined
      ? rows.slice((list.page - 1) * pageSize, list.page * pageSize)
      : rows;
  return (
    <Paper withBorder className="table-frame">
      <Rows {...props} page={{ rows: shown, total: total ?? rows.length }} />
    </Paper>
  );
}

function Rows<Row>(
  props: TableProps<Row> & SelectionProps<Row> & { readonly page: Page<Row> },
): ReactNode {
  const { label, rowKey, list, empty, page, selection } = props;
  const t = useCommonText();
  const columns = props.columns.filter((column) => column !== false);
  const hasActions = columns.at(-1)?.title === t("actions");
  const lastPage = Math.max(1, Math.ceil(page.total / pageSize));
  // For example after the last row of the last page was deleted.
  const isPastEnd = list !== undefined && list.page > lastPage && page.rows.length === 0;
  useEffect(() => {
    if (isPastEnd) list.set({ page: lastPage });
  }, [isPastEnd, list, lastPage]);

  if (page.rows.length === 0) {
    if (!list?.search) return empty;
    return <EmptyState icon={SearchX} title={t("noMatches")} hint={t("noMatchesHint")} />;
  }
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll it. */}
      <div className="scroll-x" tabIndex={0}>
        <Table aria-label={label} className={hasActions ? "with-actions" : undefined}>
          <Table.Thead>
            <Table.Tr>
              {selection && <SelectionCell selection={selection} />}
              {columns.map((column) => (
                <Heading key={column.title} column={column} list={list} />
              ))}
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {page.rows.map((row) => (
              <Table.Tr key={rowKey(row)}>
                {selection && <SelectionCell selection={selection} row={row} />}
                {columns.map(({ title, cell, align, visibleFrom }) => (
                  <Table.Td key={title} ta={align} visibleFrom={visibleFrom}>
                    {cell(row)}
                  </Table.Td>
                ))}
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      </div>
      {list && lastPage > 1 && <Pages list={list} total={page.total} />}
    </>
  );
}

function Heading<Row>({ column, list }: { column: Column<Row>; list?: ListState }): ReactNode {
  const { title, sort, align, visibleFrom, width } = column;
  const place = { ta: align, visibleFrom, w: width };
  if (sort === undefined || list === undefined) return <Table.Th {...place}>{title}</Table.Th>;
  const order = list.sort === sort ? "ascending" : list.sort === `-${sort}` ? "descending" : "none";
  const Icon = { ascending: ArrowUp, descending: ArrowDown, none: ChevronsUpDown }[order];
  const reorder = (): void => list.set({ sort: order === "ascending" ? `-${sort}` : sort });
  return (
    <Table.Th {...place} aria-sort={order}>
      <UnstyledButton className="sort-button" onClick={reorder}>
        {title}
        <Icon size={13} />
      </UnstyledButton>
    </Table.Th>
  );
}

export function Pages({ list, total }: { list: ListState; total: number }): ReactNode {
  const t = useCommonText();
  const { number } = useFormats();
  const first = number((list.page - 1) * pageSize + 1);
  const last = number(Math.min(list.page * pageSize, total));
  return (
    <Group justify="space-between" px="md" py="sm" className="table-footer">
      <Text size="sm" c="dimmed">
        {t("range", { first, last, total: number(total) })}
      </Text>
      <Pagination
        size="sm"
        total={Math.ceil(total / pageSize)}
        value={list.page}
        onChange={(page) => list.set({ page })}
        getItemProps={(page) => ({ "aria-label": t("page", { page }) })}
        getControlProps={(control) => ({
          "aria-label": t(control === "next" ? "nextPage" : "previousPage"),
        })}
      />
    </Group>
  );
}
