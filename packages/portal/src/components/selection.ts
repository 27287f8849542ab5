// The selected rows of a table. They are always taken from the rows on screen, so an action never reaches a
// row that a filter, another page or a reload has removed.

import type { UseQueryResult } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";
import { useLocation } from "react-router";
import { describeError, notify, type Page } from "../api/queries.ts";

/** The rows that a dialog acts on. */
export interface Batch<Row> {
  readonly rows: readonly Row[];
  /** Acts on each row in turn, by rising `rank`. Returns the rows that succeeded, and throws if none did. */
  run(act: (row: Row) => Promise<unknown>, rank?: (row: Row) => number): Promise<Row[]>;
}

export function batchOf<Row>(row: Row): Batch<Row> {
  return { rows: [row], run: (act) => act(row).then(() => [row]) };
}

export interface SelectionOptions<Row> {
  readonly nameOf: (row: Row) => string;
  /** A row is deselected when this changes. The default is its name. */
  readonly keyOf?: (row: Row) => string;
  readonly canSelect?: (row: Row) => boolean;
}

export interface Selection<Row> extends Batch<Row> {
  readonly selectable: readonly Row[];
  /** One line for each row that failed in the last run. Those rows stay selected. */
  readonly failures: readonly string[];
  nameOf(row: Row): string;
  set(rows: readonly Row[]): void;
  /** With `isRange`, also changes the rows since the last one that was toggled. */
  toggle(row: Row, isRange: boolean): void;
}

export function useSelection<Row>(
  { data, isPlaceholderData }: UseQueryResult<Page<Row>>,
  { nameOf, keyOf = nameOf, canSelect = () => true }: SelectionOptions<Row>,
): Selection<Row> {
  const [keys, setKeys] = useState<readonly string[]>([]);
  const [failures, setFailures] = useState<readonly string[]>([]);
  const view = useLocation().search;
  // biome-ignore lint/correctness/useExhaustiveDependencies: failures belong to one page and filter.
  useEffect(() => setFailures([]), [view]);
  const anchor = useRef("");
  const isMounted = useRef(false);
  useEffect(() => {
    isMounted.current = true;
    return () => {
      isMounted.current = false;
    };
  }, []);
  // A placeholder is the previous page, which is about to disappear.
  const selectable = isPlaceholderData ? [] : (data?.rows.filter(canSelect) ?? []);
  const rows = selectable.filter((row) => keys.includes(keyOf(row)));
  // A row that comes back must not be selected again.
  if (rows.length < keys.length) setKeys(rows.map(keyOf));
  const set = (chosen: readonly Row[]): void => {
    setKeys(chosen.map(keyOf));
    setFailures([]);
  };
  return {
    rows,
    selectable,
    failures,
    nameOf,
    set,
    toggle(row, isRange) {
      const to = selectable.indexOf(row);
      const from = isRange ? selectable.map(keyOf).indexOf(anchor.current) : -1;
      const range = from < 0 ? [row] : selectable.slice(Math.min(from, to), Math.max(from, to) + 1);
      anchor.current = keyOf(row);
      set(
        selectable.filter((each) =>
          range.includes(each) ? !rows.includes(row) : rows.includes(each),
        ),
      );
    },
    async run(act, rank = () => 0) {
      const done: Row[] = [];
      const errors = new Map<string, Error>();
      for (const row of [...rows].sort((a, b) => rank(a) - rank(b))) {
        await act(row).then(
          () => done.push(row),
          (error) => errors.set(nameOf(row), error),
        );
      }
      const lines = [...errors].map(([name, error]) => `${name}: ${describeError(error)}`);
      setFailures(lines);
      setKeys((now) => now.filter((key) => !done.map(keyOf).includes(key)));
      if (!isMounted.current && lines.length > 0) notify(lines.join("; "), "red");
      if (done.length === 0 && errors.size > 0) throw [...errors.values()][0];
      return done;
    },
  };
}
