// Goes from a vulnerability to the nodes that run it, and blocks the image.

import { equal, match } from "node:assert/strict";
import { audit } from "./axe.ts";
import { markupNode, reportRunning } from "./demo/running.ts";
import { password } from "./demo/site.ts";
import { button, heading, link, openDialog, submit, type TabCheck, tableRow } from "./fixture.ts";

const flaw = "SAMPLE-1001";

export const runningFlow: TabCheck = {
  name: "goes from a CVE to the nodes that run it, and blocks the image",
  user: "admin",
  async run(tab, { site }) {
    const { page } = tab;
    await page.goto(`/search?q=${flaw}&running=true`);
    await page.getByText("No affected images found").waitFor();
    const vulnerable = await reportRunning(site);
    await page.reload();
    await tableRow(page, "2.3.0").filter({ hasText: markupNode }).waitFor();

    await page.goto("/admin/security");
    await page.getByRole("checkbox", { name: "Only running images" }).click();
    await page.getByText("this registry does not have them: 1").waitFor();
    await audit(tab);
    await link(page, flaw).click();
    const row = tableRow(page, "shop/storefront").filter({ hasText: "2.3.0" });
    await button(row, "On 25 nodes").waitFor();
    equal(await tableRow(page, "Not running").count(), 0);
    await button(row, "On 25 nodes").click();
    const nodes = page.getByRole("dialog", { name: "Where the image runs" });
    await tableRow(page, markupNode).filter({ hasText: "shop/storefront-0/app" }).waitFor();
    await button(nodes, "Page 2").click();
    await nodes.getByText("worker-24", { exact: true }).waitFor();
    await audit(tab);
    const dialog = await openDialog(page, "Block image");
    await dialog.getByRole("textbox", { name: "Reason" }).fill(flaw);
    await submit(dialog, "Block");
    const login = Buffer.from(`admin:${password}`).toString("base64");
    const pull = await fetch(`${site.url}/v2/shop/storefront/manifests/${vulnerable}`, {
      headers: { authorization: `Basic ${login}` },
    });
    equal(pull.status, 451);
    match(await pull.text(), new RegExp(flaw));

    await page.goto("/admin/security/running");
    await tableRow(page, "docker.io/library/redis:7")
      .filter({ hasText: "Unknown image" })
      .waitFor();
    await audit(tab);
    await link(tableRow(page, "On 25 nodes"), "shop/storefront").click();
    await link(page, "Nodes").click();
    await page.getByText("Nodes: 25 · Containers: 25").waitFor();

    await page.context().clearCookies();
    await tab.signIn("guest", password);
    await page.goto("/running");
    await heading(page, "Running images").waitFor();
    await button(page, "On 25 nodes").click();
    await page.getByText("Only administrators see the names").waitFor();
    equal(await page.getByText(/worker-|redis/).count(), 0);
  },
};
