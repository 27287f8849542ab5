// The warnings that precede a loss: of the user's input, or of what another administrator has done.

import { equal } from "node:assert/strict";
import { buildDemoImage } from "../demo/images.ts";
import { artifactPath } from "../demo/site.ts";
import {
  button,
  choose,
  openDialog,
  submit,
  type TabCheck,
  tableRow,
  textbox,
} from "../fixture.ts";

const repeatedWarning: TabCheck = {
  name: "warns again of a conflict that was cancelled, and before it leaves an edited profile",
  user: "admin",
  async run({ page, settle }, { site }) {
    const project_id = await site.create("/projects", { project_name: "cancelled" });
    const label = { name: "reviewed", scope: "p", project_id };
    const id = await site.create("/labels", { ...label, description: "first" });
    const describe = (description: string) =>
      site.api.send("PUT", `/labels/${id}`, { ...label, description });
    // A reload of the page would forget the conflict anyway.
    const openTab = (tab: string) => page.locator(`a[href="/projects/cancelled/${tab}"]`).click();
    await page.goto("/projects/cancelled/members");
    for (let round = 0; round < 2; round++) {
      await openTab("labels");
      await tableRow(page, "first").waitFor();
      const dialog = await choose(page, "reviewed", "Edit");
      await textbox(dialog, "Name").fill("mine");
      await describe("second");
      await button(dialog, "Save").click();
      await dialog.getByText("first → second").waitFor();
      await submit(dialog, "Cancel");
      await openTab("members");
      await settle();
      await describe("first");
    }

    await page.goto("/account");
    await textbox(page, "Comment").fill("unsaved");
    await page.locator('a[href="/projects"]').first().click();
    await submit(page.getByRole("dialog", { name: "Leave this page?" }), "Stay");
    equal(await textbox(page, "Comment").inputValue(), "unsaved");
  },
};

const emptiedBin: TabCheck = {
  name: "spares the entries that reached the recycle bin after the question to empty it",
  user: "admin",
  context: { locale: "zh-CN", viewport: { width: 375, height: 667 } },
  async run({ page, settle }, { site }) {
    const name = "emptied/app";
    const discard = async (version: string): Promise<void> => {
      await site.registry.push(name, buildDemoImage({ name, version, runtime: "base" }), version);
      await site.api.send("DELETE", artifactPath(name, version));
    };
    const count = async () => (await site.api.read<unknown[]>("/projects/emptied/trash")).length;
    await site.create("/projects", { project_name: "emptied" });
    await discard("seen");
    await page.goto("/projects/emptied/trash");
    const dialog = await openDialog(page, "清空回收站");
    await dialog.getByText("全部 1 个条目").waitFor();
    await settle();
    await discard("later");
    await submit(dialog, "永久删除");
    await tableRow(page, "later").waitFor();
    equal(await count(), 1);
  },
};

export const warningFlows: readonly TabCheck[] = [repeatedWarning, emptiedBin];
