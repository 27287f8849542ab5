// Enrols and signs in through the portal with codes from oathtool. It has a registry of its own,
// because it ends the administrator's password.

import { equal } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import type { Page } from "playwright-core";
import type { Client } from "../client.ts";
import { freeEndpoint } from "../registry/registry-under-test.ts";
import { browserNeeds, launchBrowser } from "./browser.ts";
import { type DemoSite, password, startDemoSite } from "./demo/site.ts";
import {
  button,
  heading,
  inNewTab,
  openDialog,
  submit,
  type TabCheck,
  tableRow,
  textbox,
} from "./fixture.ts";

export const portalSecondFactor: Client = {
  name: "portal-second-factor",
  group: "portal",
  needs: [...browserNeeds, { command: "oathtool", packages: ["oathtool"] }],
  needsRoot: false,
  onlyWay: "http",
  notInShortRun: true,
  async prepare({ folder, atEnd }) {
    const site = await startDemoSite(join(folder, "second-factor"), await freeEndpoint());
    atEnd(site.stop);
    const browser = await launchBrowser();
    atEnd(() => browser.close());
    return [inNewTab({ site, browser }, flow)];
  },
};

function codeOf(key: string, now = "now"): string {
  return execFileSync("oathtool", ["--totp", "--base32", "--now", now, key], {
    encoding: "utf8",
  }).trim();
}

async function enrol(page: Page) {
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("img", { name: "QR code of the key" }).waitFor();
  const key = (await dialog.getByRole("code").textContent()) ?? "";
  const usedCode = codeOf(key);
  await textbox(dialog, "Code").fill(usedCode);
  await button(dialog, "Turn on").click();
  const recoveryCodes = ((await dialog.locator("pre").textContent()) ?? "").split("\n");
  equal(recoveryCodes.length, 10);
  return { key, usedCode, recoveryCodes };
}

async function enterPassword(page: Page, name: string): Promise<void> {
  // A page that is still loading would send requests without its session.
  await page.goto("/api/v2.0/ping");
  await page.context().clearCookies();
  await page.goto("/sign-in");
  await page.locator("[name=username]").fill(name);
  await page.locator("[name=password]").fill(password);
  await button(page, "Sign in").click();
}

async function enterCode(page: Page, code: string): Promise<void> {
  await textbox(page, "Code").fill(code);
  await button(page, "Sign in").click();
}

const flow: TabCheck<{ readonly site: DemoSite }> = {
  name: "sets up, requires, uses and resets a second factor",
  user: "admin",
  async run({ page, allowStatus, settle }, { site }) {
    allowStatus(401, /\/c\/login$/);
    const signedIn = () => page.waitForURL((url) => url.pathname !== "/sign-in").then(settle);
    await site.create("/users", {
      username: "nia",
      email: "nia@example.com",
      realname: "Nia",
      password,
    });
    await page.goto("/account");
    const dialog = page.getByRole("dialog");
    await button(page, "Set up a second factor").click();
    await dialog.locator("[type=password]").fill(password);
    await button(dialog, "Continue").click();
    const admin = await enrol(page);
    await submit(dialog, "I have saved them");
    await page.getByText("Recovery codes left: 10").waitFor();

    await page.goto("/admin/settings");
    await page.getByLabel("Require a second factor").selectOption("all");
    await page.getByRole("button", { name: /^Save/ }).first().click();
    await settle();
    await enterPassword(page, "nia");
    const nia = await enrol(page);
    // The codes must still be shown after the page has noticed the new session.
    await settle();
    await submit(dialog, "I have saved them");
    await signedIn();
    await enterPassword(page, "nia");
    await enterCode(page, nia.recoveryCodes[0] ?? "");
    await signedIn();

    await enterPassword(page, "admin");
    await enterCode(page, admin.usedCode);
    await page.getByText("The code is wrong or was already used").waitFor();
    await enterCode(page, codeOf(admin.key, "now + 30 seconds"));
    await signedIn();
    await page.goto("/admin/users");
    const row = tableRow(page, "nia@example.com");
    await row.getByRole("button").click();
    await page.getByRole("menuitem", { name: "Reset second factor" }).click();
    await submit(dialog, "Reset second factor");
    await row.getByText("Second factor").waitFor({ state: "detached" });

    await page.goto("/account");
    await openDialog(page, "Turn off");
    await dialog.locator("[type=password]").fill(password);
    await textbox(dialog, "Code").fill(admin.recoveryCodes[0] ?? "");
    allowStatus(401, /\/api\//);
    await submit(dialog, "Turn off");
    await heading(page, "Sign in").waitFor();
  },
};
