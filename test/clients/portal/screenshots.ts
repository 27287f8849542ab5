// `npm run screenshots -- [NAME…]`: makes the README's screenshots in docs/images/ from the demo's data.

import { join } from "node:path";
import type { ApiRollOut } from "@sampan/registry/schema";
import type { Page } from "playwright-core";
import { root } from "../../harness/root.ts";
import { waitFor } from "../../harness/wait.ts";
import { launchBrowser, openTab } from "./browser.ts";
import { type Demo, type DemoOptions, startDemo } from "./demo/demo.ts";
import { prepareRollOuts, releasedRepository, slowNode } from "./demo/roll-outs.ts";
import { password } from "./demo/site.ts";
import { withDemoFolder } from "./demo/with-demo.ts";
import { artifactPage } from "./fixture.ts";

interface Shot {
  readonly colorScheme: "light" | "dark";
  open(page: Page, demo: Demo, options: DemoOptions): Promise<unknown>;
}

const viewport = { width: 1440, height: 860 };

const shots: Readonly<Record<string, Shot>> = {
  repository: {
    colorScheme: "light",
    open: (page) => page.goto("/projects/shop/repositories/storefront"),
  },
  vulnerabilities: {
    colorScheme: "light",
    open: async (page, { site }) =>
      page.goto(`${await artifactPage(site, "shop/storefront", "2.3.0")}?tab=vulnerabilities`),
  },
  security: { colorScheme: "dark", open: (page) => page.goto("/admin/security") },
  "roll-out": { colorScheme: "light", open: openRollOut },
};

/** Opens a roll-out when only the slow node is still pulling. */
async function openRollOut(page: Page, demo: Demo, options: DemoOptions): Promise<void> {
  const rollOuts = await prepareRollOuts(demo, options);
  // The servers stop before the slow node is done.
  rollOuts.release().catch(() => {});
  const path = `/p2p/roll-outs?repository=${releasedRepository}`;
  const { id } = await waitFor("all nodes but one", async () => {
    const [rollOut] = await demo.site.api.read<ApiRollOut[]>(path);
    return rollOut?.counts.done === rollOuts.nodeCount - 1 && rollOut;
  });
  await page.goto(`/admin/roll-outs/${id}`);
  await page.getByText(slowNode).first().waitFor();
}

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(shots);
const unknown = names.find((name) => !Object.hasOwn(shots, name));
if (unknown !== undefined) {
  throw new Error(
    `no screenshot is named ${unknown}; choose from ${Object.keys(shots).join(", ")}`,
  );
}

await withDemoFolder(async (options) => {
  const demo = await startDemo(options);
  const browser = await launchBrowser();
  options.atEnd(() => browser.close());
  for (const [name, { colorScheme, open }] of Object.entries(shots)) {
    if (!names.includes(name)) continue;
    const tab = await openTab(browser, demo.site.url, { colorScheme, viewport });
    await tab.signIn("admin", password);
    await open(tab.page, demo, options);
    await tab.page.getByRole("row").first().waitFor();
    await tab.settle();
    const file = join(root, "docs", "images", `portal-${name}.png`);
    await tab.page.screenshot({ path: file, animations: "disabled" });
    if (tab.problems.length > 0) throw new Error(tab.problems.join("\n"));
    await tab.close();
    console.log(file);
  }
});
