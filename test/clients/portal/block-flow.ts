// Blocks an image while a node is offline, watches the node catch up, and lifts the block.

import { ok } from "node:assert/strict";
import { audit } from "./axe.ts";
import {
  artifactPage,
  button,
  choose,
  openDialog,
  submit,
  type TabCheck,
  tableRow,
} from "./fixture.ts";

const reason = "<b>leaked</b> key: use 12.8";

export const blockFlow: TabCheck = {
  name: "blocks an image, names the node that is pending, and unblocks it",
  user: "admin",
  async run(tab, { site, swarm }) {
    const { page } = tab;
    const [offline] = swarm.agents;
    ok(offline !== undefined);
    const artifact = await artifactPage(site, "library/base", "12.4");
    await offline.stop();
    await page.goto("/projects/library/repositories/base");
    const dialog = await choose(page, "12.4", "Block image");
    await dialog.getByRole("textbox", { name: "Reason" }).fill(reason);
    await submit(dialog, "Block");
    await page.goto(artifact);
    await page.getByRole("alert").getByText(reason, { exact: true }).waitFor();

    await page.goto("/admin/security/blocks");
    await button(tableRow(page, reason), "1 of 3").click();
    await page.getByRole("dialog", { name: "Pending nodes" }).getByText("east-1").waitFor();
    await audit(tab);
    await page.keyboard.press("Escape");
    await offline.restart();
    await tableRow(page, reason).getByText("0 of 3").waitFor();
    tab.allowStatus(500, /pending-blocks/);
    await page.route(/pending-blocks/, (route) => route.fulfill({ status: 500 }));
    await tableRow(page, reason).getByText("Unknown").waitFor();
    await page.unrouteAll({ behavior: "wait" });

    await submit(await openDialog(page, "Unblock"), "Unblock");
    await page.getByText("No image is blocked").waitFor();
  },
};
