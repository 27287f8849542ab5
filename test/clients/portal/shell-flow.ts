// Checks the menu on a laptop's screen, the overview, and the consoles of a supernode and a store.

import { deepEqual, equal, ok } from "node:assert/strict";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import type { Browser } from "playwright-core";
import { startDaemon } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";
import { audit } from "./axe.ts";
import { openTab, type Tab } from "./browser.ts";
import type { Demo } from "./demo/demo.ts";
import { withDemoFolder } from "./demo/with-demo.ts";
import { button, heading, link, type TabCheck } from "./fixture.ts";

const viewport = { width: 1366, height: 768 };
const groups = ["Registry", "P2P network", "Access", "System"];

export const shellFlow: TabCheck<Pick<Demo, "site">> = {
  name: "shows all three parts in the menu and the overview, and a supernode's and a store's own pages",
  user: "admin",
  context: { viewport },
  async run(tab) {
    await checkOverview(tab);
    await checkMenu(tab);
    const browser = tab.page.context().browser();
    ok(browser !== null);
    await checkConsoles(browser);
  },
};

async function checkOverview(tab: Tab): Promise<void> {
  const { page } = tab;
  const card = (name: string) => page.getByRole("region", { name, exact: true });
  const storeStatus = /\/system\/kv$/;
  let release = (): void => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  // The store hangs at first, and then fails.
  tab.allowStatus(503, storeStatus);
  await page.route(storeStatus, async (route) => {
    await released;
    await route.fulfill({ status: 503, json: { errors: [{ message: "PD has no leader" }] } });
  });
  await page.goto("/admin");
  await card("Registry").getByText("Stored blobs").waitFor();
  await card("P2P network")
    .getByText(/Connected nodes|has no supernode/)
    .waitFor();
  release();
  await card("Key-value store").getByText("Not responding").waitFor();
  await page.unroute(storeStatus);
  await page.reload();
  await card("Key-value store").getByText("Free space").waitFor();
  await audit(tab);
}

async function checkMenu({ page }: Tab): Promise<void> {
  const menu = page.getByRole("navigation", { name: "Main navigation" });
  equal(await link(menu, "Overview").getAttribute("aria-current"), "page");
  for (const group of groups) {
    await button(menu, group).press("Enter");
    deepEqual(await menu.getByRole("button", { expanded: true }).allInnerTexts(), [group]);
    await link(menu, "Key-value store").waitFor();
    const hiddenPixels = await page.evaluate(
      `(({ scrollHeight, clientHeight }) => scrollHeight - clientHeight)(document.querySelector("nav"))`,
    );
    equal(hiddenPixels, 0, `the menu scrolls while ${group} is open`);
  }
  await link(page.getByRole("main"), "Roll-outs").click();
  await heading(page, "Roll-outs").waitFor();
  equal(await link(menu, "Roll-outs").getAttribute("aria-current"), "page");
}

function checkConsoles(browser: Browser): Promise<void> {
  return withDemoFolder(async ({ folder, atEnd }) => {
    async function open(
      command: string[],
      portFlag: string,
      otherPortFlags: string[],
    ): Promise<Tab> {
      const address = await freeAddress();
      const data = join(folder, command.join("-"));
      const args = [sampanProgram(), ...command, "--data", data, portFlag, address];
      for (const flag of otherPortFlags) args.push(flag, await freeAddress());
      const daemon = startDaemon(process.execPath, args, { logFile: `${data}.log` });
      atEnd(daemon.stop);
      await daemon.ready(() => returns200(`http://${address}/readyz`));
      await daemon.waitFor("the console's address", () =>
        daemon.output().includes(`http://${address}/`),
      );
      const tab = await openTab(browser, `http://${address}`, { viewport });
      atEnd(tab.close);
      await tab.page.goto("/");
      return tab;
    }

    const supernode = await open(["serve", "supernode"], "--admin-listen", ["--supernode-listen"]);
    await visit(supernode, ["Nodes and traffic", "Roll-outs", "Health"], []);
    const store = await open(["kv", "up"], "--status-listen", ["--pd-listen", "--store-listen"]);
    await visit(store, ["Key-value store", "Health"], ["Heat map", "Restore times"]);
  });
}

/** `tabs` are links on the first page. */
async function visit(tab: Tab, items: readonly string[], tabs: readonly string[]): Promise<void> {
  const { page } = tab;
  const menu = page.getByRole("navigation", { name: "Main navigation" });
  await menu.waitFor();
  deepEqual(await menu.getByRole("link").allInnerTexts(), items);
  equal(await page.getByRole("banner").getByRole("button").count(), 2, "language and theme");
  equal(await page.getByRole("banner").locator("input").count(), 0);
  for (const name of [...items.slice(0, 1), ...tabs, ...items.slice(1)]) {
    await link(page, name).first().click();
    await link(page, name).and(page.locator("[aria-current]")).first().waitFor();
    await audit(tab);
    equal(await page.getByRole("alert").count(), 0, page.url());
  }
  deepEqual(tab.problems, []);
}
