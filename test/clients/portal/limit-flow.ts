// A project administrator who is limited to one repository browses the project and creates a robot.

import { doesNotMatch } from "node:assert/strict";
import { password } from "./demo/site.ts";
import { artifactPage, openDialog, submit, type TabCheck, tableRow, textbox } from "./fixture.ts";

export const limitFlow: TabCheck = {
  name: "shows a limited member only its repositories, without errors, and limits its robot",
  user: null,
  async run({ page, signIn, settle }, { site }) {
    const username = "storefront-lead";
    await site.api.send("POST", "/users", {
      username,
      password,
      realname: "Lead",
      email: "lead@example.com",
    });
    await site.api.send("POST", "/projects/shop/members", {
      role_id: 1,
      member_user: { username },
      repositories: ["storefront"],
    });
    await signIn(username, password);
    const image = await artifactPage(site, "shop/storefront", "2.3.0");
    const stops = {
      "/projects/shop": "storefront",
      "/projects/shop/repositories/storefront": "2.5.0-rc.1",
      [`${image}?tab=vulnerabilities`]: "SAMPLE-1001",
      "/projects/shop/trash": "Recycle bin",
      "/projects/shop/audit-log": "shop/storefront",
      "/projects/shop/robots": "New robot",
    };
    for (const [path, shows] of Object.entries(stops)) {
      await page.goto(path);
      await page.getByText(shows).filter({ visible: true }).first().waitFor();
      await settle();
      doesNotMatch(await page.locator("body").ariaSnapshot(), /checkout|coupons/);
    }
    const dialog = await openDialog(page, "New robot");
    await textbox(dialog, "Name").fill("deploy");
    await submit(dialog, "Create");
    await submit(page.getByRole("dialog", { name: "Copy the robot's secret" }), "Done");
    await page.reload();
    await tableRow(page, "shop+deploy").getByText("(storefront)").waitFor();
  },
};
