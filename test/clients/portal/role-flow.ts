// An administrator defines a role and gives it to a member, who then finds the project's Helm command.

import type { ApiRole } from "@sampan/registry/schema";
import { password } from "./demo/site.ts";
import { openDialog, submit, type TabCheck, tableRow, textbox } from "./fixture.ts";

export const roleFlow: TabCheck = {
  name: "defines a role, gives it with a repository limit, and shows the member how to add the charts",
  user: "admin",
  async run({ page, signIn, settle }, { site }) {
    const username = "inspector";
    const choose = async (row: string, item: string) => {
      await tableRow(page, row).getByRole("button").click();
      await page.getByRole("menuitem", { name: item }).click();
    };
    const dialog = page.getByRole("dialog");
    await site.api.send("POST", "/users", {
      username,
      password,
      realname: "Ina",
      email: "ina@example.com",
    });
    await page.goto("/admin/roles");
    await openDialog(page, "New role");
    await textbox(dialog, "Name").fill("auditor");
    await textbox(dialog, "Description").fill("Reads the <b>log</b>");
    await submit(dialog, "Create");
    await choose("auditor", "Edit");
    await dialog.getByRole("group", { name: "Project audit log" }).getByRole("checkbox").check();
    await submit(dialog, "Save");
    await choose("auditor", "Duplicate");
    await textbox(dialog, "Name").fill("spare");
    await submit(dialog, "Create");
    await choose("spare", "Delete");
    await submit(dialog, "Delete role");
    await tableRow(page, "spare").waitFor({ state: "detached" });

    await page.goto("/projects/shop/members");
    await openDialog(page, "Add member");
    await dialog.getByLabel("Limit to repositories").first().fill("storefront");
    await dialog
      .getByLabel(/^User ?name/)
      .first()
      .fill(username);
    await submit(dialog, "Add");
    await choose(username, "Change role");
    await dialog.getByRole("radio", { name: "auditor" }).check();
    await submit(dialog, "Save");
    await tableRow(page, "Only in storefront").getByText("Reads the <b>log</b>").waitFor();
    await settle();

    await page.context().clearCookies();
    await signIn(username, password);
    await page.goto("/projects");
    await tableRow(page, "shop").getByText("auditor").waitFor();
    await page.goto("/projects/shop");
    await page.getByText("Audit log", { exact: true }).waitFor();
    await openDialog(page, "How to pull");
    await dialog.getByText("Helm", { exact: true }).click();
    await dialog
      .getByText(`helm repo add shop ${site.url}/chartrepo/shop --username ${username}`)
      .waitFor();
    await settle();

    const roles = await site.api.read<ApiRole[]>("/roles");
    const id = roles.find(({ name }) => name === "auditor")?.id;
    await site.api.send("PUT", `/roles/${id}`, { permissions: ["repository:pull"] });
    await page.reload();
    await page.getByText("Your role cannot list").waitFor();
    await page.getByText("docker pull").waitFor();
  },
};
