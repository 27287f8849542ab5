// `npm run screenshots`: makes the README's screenshots in docs/images/ from the demo's data.

import { join } from "node:path";
import { root } from "../../harness/root.ts";
import { launchBrowser, openTab } from "./browser.ts";
import { password } from "./demo/site.ts";
import { withDemo } from "./demo/with-demo.ts";
import { artifactPage } from "./fixture.ts";

const viewport = { width: 1440, height: 860 };

await withDemo(undefined, async ({ site }) => {
  const image = await artifactPage(site, "shop/storefront", "2.3.0");
  const shots = [
    ["repository", "/projects/shop/repositories/storefront", "light"],
    ["vulnerabilities", `${image}?tab=vulnerabilities`, "light"],
    ["security", "/admin/security", "dark"],
  ] as const;
  const browser = await launchBrowser();
  try {
    for (const [name, path, colorScheme] of shots) {
      const tab = await openTab(browser, site.url, { colorScheme, viewport });
      await tab.signIn("admin", password);
      await tab.page.goto(path);
      await tab.page.getByRole("row").first().waitFor();
      await tab.settle();
      const file = join(root, "docs", "images", `portal-${name}.png`);
      await tab.page.screenshot({ path: file, animations: "disabled" });
      if (tab.problems.length > 0) throw new Error(tab.problems.join("\n"));
      await tab.close();
      console.log(file);
    }
  } finally {
    await browser.close();
  }
});
