// What an administrator does on a page, and what another one changes in the meantime.

import type { Page } from "playwright-core";
import type { Demo } from "../demo/demo.ts";
import { button, choose, textbox } from "../fixture.ts";
import type { Records } from "./records.ts";

export interface ConflictCase {
  readonly name: string;
  readonly page: string;
  /** The record's path in the API. */
  readonly record: string;
  /** Waits until the page shows the record, opens the form and fills it in. */
  readonly prepare: () => Promise<unknown>;
  /** A value that `prepare` enters, and that the conflict must not discard. */
  readonly types?: string;
  /** The fields that the other administrator replaces, or the whole change. */
  readonly other: object | (() => Promise<unknown>);
  readonly act: () => Promise<unknown>;
  /** The second attempt, if it is not `act`. */
  readonly again?: () => Promise<unknown>;
  /** A part of the description of the other administrator's change. */
  readonly shows: string;
  /** What the JSON at `result`, or else of the record, has and lacks after the second attempt. */
  readonly has?: readonly string[];
  readonly lacks?: readonly string[];
  readonly result?: string;
}

export function stepsOn(page: Page, demo: Demo, records: Records) {
  const dialog = page.getByRole("dialog");
  const press = (name: string) => () => button(page, name).last().click();
  const menu = (row: string, item: string) => () => choose(page, row, item);
  const put = (path: string, body: object) => () => demo.site.api.send("PUT", path, body);
  /** Opens a form, enters the text and saves. */
  const typing = (open: (() => Promise<unknown>) | null, label: string, types = "mine") => ({
    types,
    act: open
      ? () => button(dialog, "Save").click()
      : () => button(page.locator("form").filter({ has: textbox(page, label) }), "Save").click(),
    async prepare() {
      await open?.();
      await textbox(open ? dialog : page, label).fill(types);
    },
  });
  const confirming = (prepare: () => Promise<unknown>) => ({
    prepare,
    act: () => dialog.locator("[type=submit]").click(),
  });
  const picking = (row: string, item: string) => ({
    prepare: () => button(page, `Actions for ${row}`).waitFor(),
    act: menu(row, item),
  });
  const flipping = (name: string) => ({
    prepare: () => page.getByRole("switch", { name }).waitFor({ state: "attached" }),
    act: () => page.getByRole("switch", { name }).dispatchEvent("click"),
  });
  const scheduling = (open: () => Promise<unknown>) => ({
    ...confirming(async () => {
      await open();
      await dialog.getByLabel("Schedule", { exact: true }).selectOption("Weekly");
    }),
    types: "Weekly",
  });
  return {
    ...demo,
    ...records,
    page,
    dialog,
    press,
    menu,
    put,
    typing,
    confirming,
    flipping,
    picking,
    scheduling,
  };
}

export type Steps = ReturnType<typeof stepsOn>;

/** The usual case: the user edits one field, and the other administrator the description. */
export const described = {
  other: { description: "theirs" },
  shows: "→ theirs",
  has: ["theirs", "mine"],
};
