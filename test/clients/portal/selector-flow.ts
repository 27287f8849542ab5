// Saves a retention rule and a replication policy that use each kind of selector.

import { deepEqual, equal } from "node:assert/strict";
import type { ApiReplicationPolicy } from "@sampan/registry/schema";
import { buildDemoImage } from "./demo/images.ts";
import { button, link, openDialog, submit, type TabCheck, tableRow, textbox } from "./fixture.ts";

export const selectorFlow: TabCheck = {
  name: "selects by expression, version, label, platform and type",
  user: "admin",
  async run({ page }, { site }) {
    await site.api.send("POST", "/projects", { project_name: "versions" });
    await site.api.send("POST", "/labels", { name: "withdrawn", scope: "g" });
    for (const version of ["1.10", "1.9.0"]) {
      const image = buildDemoImage({ name: "versions/app", version, runtime: "base" });
      await site.registry.push("versions/app", image, version);
    }
    await page.goto("/projects/versions/retention");
    const rule = await openDialog(page, "Add rule");
    await rule.getByLabel("Retain", { exact: true }).selectOption("latestVersionK");
    await textbox(rule, "Count").fill("1");
    await rule.getByLabel("Without labels").first().click();
    await page.getByRole("option", { name: "withdrawn" }).click();
    await textbox(rule, "Repository pattern").fill("regex:ap{1,2}");
    await textbox(rule, "Tag pattern").fill("semver:>=1.2, <2");
    await rule.getByLabel("Honour expiry").check();
    await rule.getByText("These patterns match 2 tags.").waitFor();
    await submit(rule, "Add");
    await tableRow(page, "Without labels withdrawn").getByText("Expiry honoured").waitFor();
    await button(page, "Dry run").click();
    const preview = page.getByRole("dialog", { name: "Dry run #" });
    await preview.getByText("All repositories").click();
    await button(preview, "Log").click();
    await tableRow(page, "1.9.0").getByText("rule 1: not the highest version").waitFor();

    await page.goto("/projects/versions/retention");
    await page.getByRole("switch", { name: "Rule 1" }).press("Space");
    await page.getByText("Saved").waitFor();
    const emptying = await openDialog(page, "Add rule");
    await textbox(emptying, "Tag pattern").fill("v*");
    await submit(emptying, "Add");
    const warning = "A run would empty these repositories: app";
    await page.getByText(warning).waitFor();
    await page.reload();
    await button(page, "Dry run").first().click();
    await preview.getByText(warning).waitFor();

    await page.goto("/admin/replication");
    const policy = await openDialog(page, "New policy");
    await textbox(policy, "Name").fill("arm-only");
    await policy.getByLabel("Destination registry").selectOption({ index: 1 });
    await policy.getByLabel("Trigger").selectOption("manual");
    await textbox(policy, "Platforms").fill("linux/arm64, linux/arm/v7");
    await policy.getByText("gets a new digest").waitFor();
    await policy.getByLabel("Artifact types").selectOption("Only AI models");
    await submit(policy, "Create");
    await link(page, "arm-only").click();
    await page.getByText("linux/arm/v7").waitFor();
    const [saved] = await site.api.read<ApiReplicationPolicy[]>(
      "/replication/policies?name=arm-only",
    );
    deepEqual(saved?.platforms, ["linux/arm/v7", "linux/arm64"]);
    equal(saved?.filters.find(({ type }) => type === "resource")?.value, "model");
  },
};
