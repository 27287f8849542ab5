// The checkboxes of a table, and the bar with the actions on the selected rows.

import { Checkbox, CloseButton, Group, List, Paper, Table, Text } from "@mantine/core";
import type { KeyboardEvent, ReactNode } from "react";
import { useCommonText } from "../i18n/shared-messages.ts";
import type { Selection } from "./selection.ts";

/** Without a row, it is the heading, which selects the whole page. */
export function SelectionCell<Row>({
  selection,
  row,
}: {
  selection: Selection<Row>;
  row?: Row;
}): ReactNode {
  const t = useCommonText();
  const { rows, selectable } = selection;
  const Cell = row === undefined ? Table.Th : Table.Td;
  const onKeyDown = (event: KeyboardEvent<HTMLInputElement>): void => {
    const frame = event.currentTarget.closest(".table-frame");
    const boxes = [...(frame?.querySelectorAll<HTMLElement>(".selection-cell :enabled") ?? [])];
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (step) boxes[boxes.indexOf(event.currentTarget) + step]?.focus();
    else if (event.key === "Enter")
      frame?.querySelector<HTMLElement>(".selection-bar button")?.focus();
    else if (event.key === "Escape") selection.set([]);
    else return;
    event.preventDefault();
  };
  return (
    <Cell className="selection-cell">
      {/* biome-ignore lint/a11y/noLabelWithoutControl: the label makes the checkbox large enough for a finger. */}
      <label>
        {row === undefined ? (
          <Checkbox
            size="xs"
            radius="sm"
            aria-label={t("selectPage")}
            checked={rows.length > 0 && rows.length === selectable.length}
            indeterminate={rows.length > 0 && rows.length < selectable.length}
            onChange={() => selection.set(rows.length < selectable.length ? selectable : [])}
            onKeyDown={onKeyDown}
          />
        ) : (
          <Checkbox
            size="xs"
            radius="sm"
            aria-label={t("selectRow", { name: selection.nameOf(row) })}
            disabled={!selectable.includes(row)}
            checked={rows.includes(row)}
            onChange={({ nativeEvent }) =>
              selection.toggle(row, (nativeEvent as MouseEvent).shiftKey)
            }
            onKeyDown={onKeyDown}
          />
        )}
      </label>
    </Cell>
  );
}

export function SelectionBar<Row>({
  selection,
  children,
}: {
  selection: Selection<Row>;
  children: ReactNode;
}): ReactNode {
  const t = useCommonText();
  const { rows, failures } = selection;
  if (rows.length + failures.length === 0) return null;
  return (
    <Paper
      component="section"
      aria-label={t("selection")}
      className="selection-bar table-footer"
      radius={0}
      p="sm"
    >
      {failures.length > 0 && (
        <Text
          component="div"
          role="alert"
          tabIndex={0}
          c="red"
          size="sm"
          mb="xs"
          mah="30vh"
          className="wrap-anywhere scroll-x"
        >
          <b>{t("rowsFailed", { count: failures.length })}</b>
          <List size="sm">
            {failures.map((line) => (
              <List.Item key={line}>{line}</List.Item>
            ))}
          </List>
        </Text>
      )}
      <Group gap="xs">
        <Text size="sm" fw={600} role="status">
          {t("selected", { count: rows.length })}
        </Text>
        {rows.length > 0 && children}
        <CloseButton aria-label={t("clearSelection")} onClick={() => selection.set([])} />
      </Group>
    </Paper>
  );
}
