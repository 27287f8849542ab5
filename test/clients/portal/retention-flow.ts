// Sets up and runs a retention policy in the portal, and confirms each step through the registry.

import { deepEqual, equal, notEqual } from "node:assert/strict";
import type { ApiProject, ApiRetentionPolicy } from "@sampan/registry/schema";
import { buildDemoImage } from "./demo/images.ts";
import { button, openDialog, submit, type TabCheck, tableRow, textbox } from "./fixture.ts";

const repository = "nightly/app";

export const retentionFlow: TabCheck = {
  name: "adds a retention rule, previews it with a dry run, and runs it after a confirmation",
  user: "admin",
  async run({ page }, { site }) {
    await site.api.send("POST", "/projects", { project_name: "nightly" });
    for (const version of ["old", "new"]) {
      const image = buildDemoImage({ name: repository, version, runtime: "base" });
      await site.registry.push(repository, image, version);
    }
    await page.goto("/projects/nightly/retention");
    const rule = await openDialog(page, "Add rule");
    await textbox(rule, "Count").fill("one");
    await button(rule, "Add").click();
    await rule.getByText("Enter a whole number").waitFor();
    await textbox(rule, "Count").fill("1");
    await rule.getByText("These patterns match 2 tags.").waitFor();
    await submit(rule, "Add");
    await tableRow(page, "Retain the 1 most recently pushed").waitFor();

    // Someone else adds a rule while the dialog is open. Saving must not drop it.
    const settings = await openDialog(page, "Edit settings");
    const { metadata } = await site.api.read<ApiProject>("/projects/nightly");
    const path = `/retentions/${metadata["retention_id"]}`;
    const before = await site.api.read<ApiRetentionPolicy>(path);
    const other = { ...before.rules?.[0], id: 2, template: "always", disabled: true };
    await site.api.send("PUT", path, { ...before, rules: [...(before.rules ?? []), other] });
    await settings.getByRole("radio", { name: "Tags" }).check();
    await button(settings, "Save").click();
    await settings.getByText("Your input is kept").waitFor();
    await submit(settings, "Save");
    const after = await site.api.read<ApiRetentionPolicy>(path);
    deepEqual([after.unit, after.rules?.length], ["tag", 2]);

    await button(page, "Dry run").click();
    const preview = page.getByRole("dialog", { name: "Dry run #" });
    await preview.getByRole("row", { name: "app old" }).waitFor();
    await preview.getByText("All repositories").click();
    await preview.getByText("1 of 2").waitFor();
    await button(preview, "Log").click();
    await tableRow(page, "old").getByText("To delete").waitFor();
    await submit(preview, "Close");
    await tableRow(page, "Would delete 1 artifact and 1 tag, freeing").waitFor();

    const confirmation = await openDialog(page, "Run now");
    await confirmation.getByText("Retain the 1 most recently pushed").waitFor();
    notEqual(await site.registry.resolve(repository, "old"), null);
    await submit(confirmation, "Run and delete");
    await page
      .getByRole("dialog", { name: "Execution #" })
      .getByText("Succeeded")
      .first()
      .waitFor();
    equal(await site.registry.resolve(repository, "old"), null);
    notEqual(await site.registry.resolve(repository, "new"), null);
  },
};
