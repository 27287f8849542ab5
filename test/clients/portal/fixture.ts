// What the portal's checks share: the demo registry, one browser, and ways to find things on a page.

import { deepEqual } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core";
import type { Check } from "../client.ts";
import { openTab, type Tab } from "./browser.ts";
import type { Demo } from "./demo/demo.ts";
import { type DemoSite, password } from "./demo/site.ts";

export type Fixture<Data = Demo> = Data & { readonly browser: Browser };

export interface TabCheck<Data = Demo> {
  readonly name: string;
  /** The account that is signed in at the start, or null for a visitor. */
  readonly user: string | null;
  readonly context?: BrowserContextOptions;
  run(tab: Tab, demo: Data): Promise<void>;
}

/** Runs the check in a tab of its own, and fails it if the tab has recorded a problem. */
export function inNewTab<Data extends Pick<Demo, "site">>(
  fixture: Fixture<NoInfer<Data>>,
  check: TabCheck<Data>,
): Check {
  const run = async () => {
    const tab = await openTab(fixture.browser, fixture.site.url, check.context);
    try {
      if (check.user !== null) await tab.signIn(check.user, password);
      await check.run(tab, fixture).catch(async (cause: unknown) => {
        const state = [String(cause), ...tab.problems, await describePage(tab.page)];
        throw new Error(state.join("\n"), { cause });
      });
      await tab.settle();
      deepEqual(tab.problems, [], tab.problems.join("\n"));
    } finally {
      await tab.close();
    }
  };
  return { name: check.name, run };
}

async function describePage(page: Page): Promise<string> {
  const text = await page.evaluate<string>("document.body.innerText").catch(String);
  return `${page.url()} shows: ${text.replace(/\s+/g, " ").slice(-1500)}`;
}

export function button(scope: Page | Locator, name: string): Locator {
  return scope.getByRole("button", { name, exact: true });
}

export function link(scope: Page | Locator, name: string): Locator {
  return scope.getByRole("link", { name, exact: true });
}

export function textbox(scope: Page | Locator, name: string): Locator {
  return scope.getByRole("textbox", { name, exact: true });
}

export function heading(page: Page, name: string): Locator {
  return page.getByRole("heading", { level: 1, name, exact: true });
}

export function tableRow(page: Page, text: string): Locator {
  return page.getByRole("row").filter({ hasText: text });
}

/** Clicks the button and returns the dialog that has the same name. */
export async function openDialog(page: Page, name: string): Promise<Locator> {
  await button(page, name).click();
  return page.getByRole("dialog", { name });
}

/** Chooses an item in a row's menu, and returns the dialog that it opens. */
export async function choose(page: Page, row: string, item: string): Promise<Locator> {
  await button(page, `Actions for ${row}`).first().click();
  await page.getByRole("menuitem", { name: item }).click();
  return page.getByRole("dialog");
}

/** Clicks the dialog's button, and waits until the dialog has closed. */
export async function submit(dialog: Locator, name: string): Promise<void> {
  await button(dialog, name).click();
  await dialog.waitFor({ state: "detached" });
}

/** Clicks the control, and returns the text of the file that the browser saves. */
export async function downloaded(control: Locator): Promise<string> {
  const [download] = await Promise.all([control.page().waitForEvent("download"), control.click()]);
  return readFile(await download.path(), "utf8");
}

/** Returns the portal's path of the artifact that a tag points to. */
export async function artifactPage(
  site: DemoSite,
  repository: string,
  tag: string,
): Promise<string> {
  const digest = await site.registry.resolve(repository, tag);
  if (digest === null) throw new Error(`${repository}:${tag} does not exist`);
  return `/projects/${repository.replace("/", "/artifacts/")}@${digest}`;
}
