// Sets up a mirror and a virtual project in the portal.

import { deepEqual } from "node:assert/strict";
import { waitFor } from "../../harness/wait.ts";
import { button, heading, link, openDialog, submit, type TabCheck, textbox } from "./fixture.ts";

export const routingFlow: TabCheck = {
  name: "turns on a mirror, and creates and reorders a virtual project",
  user: "admin",
  async run({ page }, { site }) {
    const { host } = new URL(site.url);
    const registry_id = await site.api.addEndpoint({
      name: "mirrored",
      type: "docker-registry",
      host,
      login: null,
    });
    await site.api.send("POST", "/projects", { project_name: "mirrored", registry_id });
    await page.goto("/projects/mirrored/settings");
    const mirror = page.getByRole("form", { name: "Mirror" });
    await mirror.getByRole("checkbox").check();
    await textbox(mirror, "Host in image names").fill("images.example");
    await button(mirror, "Save").click();
    await page.getByTitle("Mirror of images.example").waitFor();

    const override = page.getByRole("form", { name: "Add override" });
    await textbox(override, "Project or repository").fill("vendor/db");
    await button(override, "Add override").click();
    await page.getByRole("cell", { name: "vendor/db" }).waitFor();
    await submit(await openDialog(page, "Remove"), "Remove");
    await page.getByText("There are no overrides.").waitFor();

    await page.goto("/projects");
    const dialog = await openDialog(page, "New project");
    await textbox(dialog, "Name").fill("everything");
    await dialog.getByRole("checkbox", { name: "Virtual" }).check();
    for (const name of ["mirrored", "library"]) {
      await dialog.getByLabel("Add a member project").first().fill(name.slice(0, -1));
      await page.getByRole("option", { name, exact: true }).click();
    }
    await submit(dialog, "Create");
    await heading(page, "everything").waitFor();
    await link(page, "mirrored").waitFor();

    await page.goto("/projects/everything/settings");
    await button(page, "Move library up").click();
    await button(page, "Save").click();
    const saved = () => site.api.read<{ virtual_members: string[] }>("/projects/everything");
    await waitFor("the new order", async () => (await saved()).virtual_members[0] === "library");
    deepEqual((await saved()).virtual_members, ["library", "mirrored"]);
  },
};
