// Checks that a figure or status is current, or shows its age.

import { equal } from "node:assert/strict";
import type { ApiHealthReport } from "@sampan/registry/schema";
import type { Page } from "playwright-core";
import type { Tab } from "./browser.ts";
import { link, type TabCheck } from "./fixture.ts";

export const statusFlow: TabCheck = {
  name: "dates an old total and a list whose reload hangs, and calls no store with an error healthy",
  user: "admin",
  async run(tab) {
    await checkStorageAge(tab.page);
    await checkStoreHealth(tab.page);
    await checkHungReload(tab);
  },
};

async function checkStorageAge(page: Page): Promise<void> {
  await page.route(/\/statistics$/, async (route) => {
    const json = await (await route.fetch()).json();
    await route.fulfill({ json: { ...json, sampan_storage_time: "2020-06-15T12:00:00.000Z" } });
  });
  for (const path of ["/projects", "/admin", "/admin/gc"]) {
    await page.goto(path);
    await page.getByText(/^As of Jun 1\d, 2020/).waitFor();
  }
  await page.unrouteAll({ behavior: "wait" });
}

async function checkStoreHealth(page: Page): Promise<void> {
  const check = "store-not-ready";
  const finding = {
    check,
    object: "store",
    message: "",
    remedy: "",
    since: "2020-06-15T12:00:00Z",
  };
  const json: ApiHealthReport = {
    status: "error",
    findings: [{ ...finding, severity: "error" }],
    mutes: [],
    checks: [check],
    titles: { [check]: "The store is not ready" },
  };
  await page.route(/\/system\/health$/, (route) => route.fulfill({ json }));
  await page.goto("/admin/store");
  const main = page.getByRole("main");
  await main.getByText("Failing", { exact: true }).waitFor();
  await link(main, "The store is not ready").waitFor();
  equal(await main.getByText("Healthy").count(), 0);
  await page.unrouteAll({ behavior: "wait" });
}

async function checkHungReload({ page, settle }: Tab): Promise<void> {
  await page.clock.install();
  await page.goto("/admin/registries");
  await page.getByText("Healthy").first().waitFor();
  await settle();
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  await page.route(/\/registries\?/, (route) => released.then(() => route.continue()));
  // The page reads the list again by itself.
  await page.clock.fastForward(30_000);
  const note = page.getByText("This could not be updated. It shows the state of");
  await note.waitFor();
  release();
  await note.waitFor({ state: "detached" });
}
