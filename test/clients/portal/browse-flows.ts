// Acts on several rows, searches for artifacts and deletes a project. The flows build on one another.

import { deepEqual, equal, ok } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { auditResourceTypes } from "@sampan/registry/schema";
import type { Page } from "playwright-core";
import { buildDemoImage } from "./demo/images.ts";
import type { DemoSite } from "./demo/site.ts";
import { button, link, openDialog, submit, type TabCheck, tableRow, textbox } from "./fixture.ts";

const app = "yard/app";
const rules = "/projects/yard/immutabletagrules";
const imageOf = (version: string) => buildDemoImage({ name: app, version, runtime: "base" });
const newest = imageOf("3");
const images = { kept: imageOf("1"), old: imageOf("2"), new: newest, alias: newest };
const allTags = Object.keys(images).sort();

const box = (page: Page, name = "all rows on this page") =>
  page.getByRole("checkbox", { name: `Select ${name}`, exact: true });
const undo = (page: Page) =>
  submit(page.getByRole("alert").filter({ has: button(page, "Undo") }), "Undo");

async function tagsIn(site: DemoSite, name: string): Promise<string[]> {
  const tags = await site.api.read<{ name: string }[]>(`/projects/yard/repositories/${name}/tags`);
  return tags.map((tag) => tag.name).sort();
}

export const browseFlows: readonly TabCheck[] = [
  {
    name: "sorts repositories by size, and shows the sizes once they are measured",
    user: "admin",
    async run({ page }) {
      await page.goto("/projects/library");
      const header = page.getByRole("columnheader", { name: "Size" });
      await button(header, "Size").click();
      await header.and(page.locator("[aria-sort=ascending]")).waitFor();
      await button(header, "Size").click();
      const firstRow = page.getByRole("row").nth(1);
      await firstRow.filter({ hasText: /library\/weights.*16(\.0)?\sMiB/ }).waitFor();
    },
  },
  {
    name: "scans, labels, copies and deletes selected rows, and finds them by tag, digest and label",
    user: "admin",
    async run({ page, allowStatus }, { site }) {
      const id = await site.create("/projects", { project_name: "yard" });
      for (const [tag, image] of Object.entries(images)) await site.registry.push(app, image, tag);
      await site.create("/labels", { name: "seaworthy", scope: "p", project_id: id });
      await site.create(rules, {
        tag_selectors: [{ kind: "doublestar", decoration: "matches", pattern: "kept" }],
        scope_selectors: {
          repository: [{ kind: "doublestar", decoration: "repoMatches", pattern: "app" }],
        },
      });
      const dialog = page.getByRole("dialog");
      const bar = page.getByRole("region", { name: "Selected rows" });
      await page.goto("/projects/yard/repositories/app?sort=name");

      await box(page, "old").check();
      await page.getByRole("searchbox").fill("new");
      await box(page, "old").waitFor({ state: "detached" });
      equal(await bar.count(), 0);
      await page.getByRole("searchbox").fill("");
      equal(await box(page, "old").isChecked(), false);

      await box(page, "new").focus();
      for (const key of ["Space", "ArrowDown", "Space", "Enter", "Enter"])
        await page.keyboard.press(key);
      await page.getByText("2 scans started").waitFor();

      await box(page, "alias").click();
      await box(page, "new").click({ modifiers: ["Shift"] });
      await (await openDialog(page, "Edit labels"))
        .getByRole("checkbox", { name: "seaworthy" })
        .check();
      await submit(dialog, "Save");

      await box(page).check();
      await button(bar, "Copy to…").click();
      await dialog.getByLabel("Project").fill("yard");
      await textbox(dialog, "Repository").fill("copy");
      await submit(dialog, "Copy");
      deepEqual(await tagsIn(site, "copy"), allTags);

      allowStatus(412, /yard/);
      await box(page).check();
      await box(page, "alias").uncheck();
      await (await openDialog(page, "Delete 3 artifacts")).getByText("alias").waitFor();
      await submit(dialog, "Delete");
      await bar.getByText(/^kept: .*immutable/).waitFor();
      deepEqual(await tagsIn(site, "app"), ["kept"]);
      await undo(page);
      await box(page, "kept").uncheck();
      for (const tag of ["alias", "old"]) await box(page, tag).check();
      await submit(await openDialog(page, "Remove 2 tags"), "Remove");
      deepEqual(await tagsIn(site, "app"), ["kept", "new"]);
      await undo(page);
      deepEqual(await tagsIn(site, "app"), allTags);

      const searches = [
        ["alia", "alias", "Tag"],
        [images.old.manifest.digest.slice(7, 19), "old", "Digest"],
        ["label:seaw", "kept", "Label seaworthy"],
      ] as const;
      for (const [text, tag, match] of searches) {
        await page.getByRole("search").getByLabel("Search").fill(text);
        await page.keyboard.press("Enter");
        await tableRow(page, `${app}:${tag}`).getByText(match).waitFor();
      }

      await page.goto("/projects/yard/audit-log");
      await page.getByLabel("Resource type").selectOption("project");
      await page
        .locator("details", { hasText: "project_name: yard" })
        .getByText("Changed values")
        .click();
      await page.getByText("project_name: yard").waitFor();
      const [file] = await Promise.all([
        page.waitForEvent("download"),
        link(page, "Export CSV").click(),
      ]);
      ok((await readFile(await file.path(), "utf8")).includes("project_name: yard"));
      await page.getByLabel("Resource type").selectOption("artifact-label");
      equal(
        await page.getByLabel("Resource type").locator("option").count(),
        auditResourceTypes.length + 1,
      );
    },
  },
  {
    name: "shows sizes, and deletes repositories and a project with its contents on a phone",
    user: "admin",
    context: { viewport: { width: 390, height: 800 }, hasTouch: true },
    async run({ page, settle }, { site }) {
      await page.goto("/projects/yard/settings");
      await (await openDialog(page, "Delete project"))
        .getByText(`${app}:kept is immutable`)
        .waitFor();
      const dialog = page.getByRole("dialog");
      await submit(dialog, "Cancel");
      for (const { id } of await site.api.read<{ id: number }[]>(rules))
        await site.api.send("DELETE", `${rules}/${id}`);

      await link(page, "Repositories").click();
      await tableRow(page, app)
        .getByText(/\d.*B$/)
        .first()
        .waitFor();
      await box(page).tap();
      await (await openDialog(page, "Delete 2 repositories")).getByText("frees at least").waitFor();
      await settle();
      await submit(dialog, "Delete");
      equal(await site.registry.resolve(app, "new"), null);
      await undo(page);

      await link(page.getByRole("main"), "Settings").click();
      await (await openDialog(page, "Delete project")).getByText("2 repositories").waitFor();
      await settle();
      equal(await button(dialog, "Delete").isDisabled(), true);
      await textbox(dialog, "Type yard to confirm").fill("yard");
      await submit(dialog, "Delete");
      deepEqual(await site.api.read("/projects?name=yard"), []);
      await undo(page);
      for (const name of ["app", "copy"]) deepEqual(await tagsIn(site, name), allTags);
    },
  },
];
