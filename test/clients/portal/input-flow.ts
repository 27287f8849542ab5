// Checks that the shared components lose nothing and repeat nothing: secrets, unsaved settings, filters and
// double clicks.

import { deepEqual, equal } from "node:assert/strict";
import type { ApiReplicationExecution } from "@sampan/registry/schema";
import type { Locator, Page } from "playwright-core";
import { type Tab, waitInPage } from "./browser.ts";
import type { DemoSite } from "./demo/site.ts";
import { button, heading, link, openDialog, submit, type TabCheck, textbox } from "./fixture.ts";

export const inputFlow: TabCheck = {
  name: "keeps a new secret and unsaved settings, follows Back in a filter, and acts once on a double click",
  user: "admin",
  async run(tab, { site }) {
    await checkSecret(tab.page);
    await checkUnsavedSettings(tab.page);
    await checkFilter(tab.page);
    await checkQuickChoices(tab);
    await checkDoubleClick(tab, site);
  },
};

const leaveDialog = (page: Page): Locator => page.getByRole("dialog", { name: "Leave this page?" });

async function checkSecret(page: Page): Promise<void> {
  await page.goto("/projects/shop/members");
  await link(page.getByRole("main"), "Robots").click();
  const form = await openDialog(page, "New robot");
  await form.press("Escape");
  await form.waitFor({ state: "detached" });
  await textbox(await openDialog(page, "New robot"), "Name").fill("once");
  await submit(form, "Create");
  const secret = page.getByRole("dialog", { name: "Copy the robot's secret" });
  await button(secret, "Done").press("Escape");
  await page.evaluate("history.back()");
  await leaveDialog(page).getByText("shown only once").waitFor();
  await submit(leaveDialog(page), "Stay");
  await submit(secret, "Done");
}

async function checkUnsavedSettings(page: Page): Promise<void> {
  const tab = (name: string) => link(page.getByRole("main"), name);
  const setting = page.getByRole("switch", { name: "Block vulnerable images" });
  await tab("Security").click();
  const wasOn = await setting.isChecked();
  await setting.setChecked(!wasOn);
  await tab("Labels").click();
  await submit(leaveDialog(page), "Stay");
  equal(await setting.isChecked(), !wasOn);
  await tab("Labels").click();
  await submit(leaveDialog(page), "Leave");
  await page.getByText("canary").first().waitFor();
}

async function checkFilter(page: Page): Promise<void> {
  await page.goto("/admin/security/vulnerabilities");
  const filter = page.getByRole("searchbox", { name: "Package" });
  await filter.fill("sample");
  await page.waitForURL(/package=sample/);
  await page.evaluate("history.back()");
  await waitInPage(page, `document.activeElement.value === ""`);
}

/** Only microtasks run between the clicks: the URL changes, but no frame is drawn, as in a busy browser. */
async function checkQuickChoices({ page, settle }: Tab): Promise<void> {
  await page.goto("/projects");
  await page.getByRole("radiogroup", { name: "Visibility" }).waitFor();
  await settle();
  await page.evaluate(`(async () => {
    for (const value of ["public", "all"]) {
      document.querySelector("[role=radiogroup] input[value=" + value + "]").click();
      for (let turn = 0; turn < 1000; turn++) await null;
      (globalThis.visited ??= []).push(location.search);
    }
  })()`);
  deepEqual(await page.evaluate("visited"), ["?visibility=public", ""]);
}

async function checkDoubleClick({ page, settle }: Tab, { api }: DemoSite): Promise<void> {
  const list = () => api.read<ApiReplicationExecution[]>("/replication/executions?page_size=100");
  const before = await list();
  await page.goto("/admin/replication");
  await link(page, "shop-to-second-site").click();
  await heading(page, "shop-to-second-site").waitFor();
  await button(page, "Run now").click();
  await page.locator(".mantine-Notification-root").waitFor();
  await settle();
  // The second click of a double click, after the first one's request has ended.
  await button(page, "Run now").dispatchEvent("click", { detail: 2 });
  await page.reload();
  await heading(page, "shop-to-second-site").waitFor();
  equal((await list()).length, before.length + 1);
}
