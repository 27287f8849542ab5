// Finds a hot key range on three real stores, in the portal and in PD's console, and drains a store.

import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { ApiEvent, ApiKvHeatMap, ApiKvStore } from "@sampan/registry/schema";
import type { Browser, Locator, Page } from "playwright-core";
import { run } from "../../harness/command.ts";
import { waitFor } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { freeEndpoint, sampanProgram } from "../registry/registry-under-test.ts";
import { audit } from "./axe.ts";
import { type Tab, waitInPage } from "./browser.ts";
import { type DemoSite, startDemoSite } from "./demo/site.ts";
import {
  hotRange,
  type StoreCluster,
  startStoreCluster,
  startTraffic,
} from "./demo/store-cluster.ts";
import { button, inNewTab, link, submit, tableRow } from "./fixture.ts";

/** It sorts before the hot range's other keys, so a split makes it the start of the hot region. */
const markupKey = `${hotRange}"><img src=x> it's $HOME`;

/** On a busy machine a read may miss its deadline. The page then repeats it. */
const slowReads = /\/system\/(kv|history)/;

/** A short run ends once it has found the range. */
export function storeFlow(browser: Browser, parent: string, isShortRun: boolean): Check {
  const name = "finds a hot key range on three stores, also in PD's console";
  return {
    name: isShortRun ? name : `${name}, drains a store, and shows an outage`,
    async run() {
      const stops: (() => Promise<void>)[] = [];
      const inTab = (site: DemoSite, user: string | null, body: (tab: Tab) => Promise<void>) =>
        inNewTab({ site, browser }, { name: "", user, run: body }).run();
      try {
        const folder = join(parent, "store-flow");
        await mkdir(folder);
        const cluster = await startStoreCluster(join(folder, "kv"), (stop) => stops.push(stop));
        // The stores report their traffic every 10 s, so it begins before the registry starts.
        await sampan(`kv region split --pd ${cluster.pd} --keyspace shop --txn "$KEY"`);
        const traffic = await startTraffic(cluster);
        stops.push(traffic.stop);
        const environment = { SAMPAN_STORE: cluster.registryStore };
        const endpoint = { ...(await freeEndpoint()), environment };
        const site = await startDemoSite(join(folder, "registry"), endpoint);
        stops.push(site.stop);
        let region = "";
        await inTab(site, "admin", async (tab) => {
          region = await findHotRange(tab);
          await traffic.stop();
          if (isShortRun) return;
          await checkCommands(tab.page, cluster);
          await drainAndUndo(tab, site);
          await checkRestoreTimes(tab, cluster, join(folder, "backups"));
        });
        await inTab({ ...site, url: cluster.consoleUrl }, null, (tab) => checkConsole(tab, region));
        if (!isShortRun) await inTab(site, "admin", (tab) => checkOutage(tab, cluster));
      } finally {
        // A failure to stop one process must not leave the others running.
        for (const stop of stops.toReversed()) await stop().catch(() => {});
      }
    },
  };
}

/** Runs `sampan` through a shell, as a pasted command would. */
function sampan(words: string): Promise<string> {
  const environment = { NODE: process.execPath, PROGRAM: sampanProgram(), KEY: markupKey };
  return run("sh", ["-c", `exec "$NODE" "$PROGRAM" ${words}`], { environment });
}

function command(page: Page, pattern: RegExp): Locator {
  return page.getByRole("code").filter({ hasText: pattern });
}

async function textOf(element: Locator): Promise<string> {
  return (await element.textContent()) ?? "";
}

function hottestRow(page: Page): Locator {
  return page.getByRole("table", { name: "Hottest ranges" }).locator("tbody tr").first();
}

/** Returns the ID of the hot range's region. */
async function findHotRange(tab: Tab): Promise<string> {
  const { page } = tab;
  tab.allowStatus(503, slowReads);
  await page.goto("/admin/store");
  await link(page, "Heat map").click();
  await hottestRow(page).filter({ hasText: markupKey }).waitFor();
  // The pointer goes to the darkest cell of the canvas, as a reader's eye would.
  const canvas = page.getByRole("img", { name: /^Heat map/ });
  await waitFor("the darkest cell to name the hot range", async () => {
    await canvas.hover({ position: await page.evaluate<{ x: number; y: number }>(darkestCell) });
    return (
      (await page
        .getByRole("tooltip")
        .getByText(/^orders\/"></)
        .count()) === 1
    );
  });
  equal(await page.getByRole("main").locator("img").count(), 0);
  await auditWithPhone(tab);

  await page.getByRole("radiogroup", { name: "Figure" }).getByText("Reads").click();
  await page.waitForURL(/figure=reads/);
  await page.getByRole("radiogroup", { name: "Figure" }).getByText("Bytes written").click();
  await hottestRow(page).filter({ hasText: markupKey }).filter({ hasText: "B/s" }).waitFor();
  return /region\/id\/(\d+)/.exec(await textOf(command(page, /region\/id/)))?.[1] ?? "";
}

const darkestCell = `(() => {
  const canvas = document.querySelector(".heat-plot canvas");
  const { width, height, clientWidth, clientHeight } = canvas;
  const { data } = canvas.getContext("2d").getImageData(0, 0, width, height);
  const light = (at) => (data[4 * at + 3] === 0 ? Infinity : data[4 * at + 1]);
  let darkest = 0;
  for (let at = 0; at < width * height; at++) if (light(at) < light(darkest)) darkest = at;
  return {
    x: ((darkest % width) + 0.5) * clientWidth / width,
    y: (Math.floor(darkest / width) + 0.5) * clientHeight / height,
  };
})()`;

async function checkCommands(page: Page, { pd }: StoreCluster): Promise<void> {
  const scan = await textOf(command(page, new RegExp(`^sampan kv scan --pd '${pd}'`)));
  const rows: { key: string }[] = JSON.parse(
    await sampan(`${scan.slice("sampan ".length)} --json`),
  );
  deepEqual(new Set(rows.map(({ key }) => key.slice(0, hotRange.length))), new Set([hotRange]));
}

async function drainAndUndo(tab: Tab, { api }: DemoSite): Promise<void> {
  const { page } = tab;
  const readStore = async () => (await api.read<ApiKvStore[]>("/system/kv/stores?q=site=oslo"))[0];
  const id = (await readStore())?.id;
  await link(page, "Overview").and(page.locator("main *")).click();
  await button(page.getByRole("table", { name: "Sites" }), "oslo").click();
  const rows = page.getByRole("table", { name: "Stores" }).locator("tbody tr");
  await rows.nth(1).waitFor({ state: "detached" });
  const choose = async (item: string) => {
    await button(rows, `Actions for Store ${id}`).click();
    await page.getByRole("menuitem", { name: item }).click();
  };

  await choose("Move the leaders off");
  await submit(page.getByRole("dialog"), "Move the leaders off");
  await rows.getByText("Leaders evicted").waitFor();
  await waitFor("the leaders to leave", async () => (await readStore())?.leaders === 0);
  await choose("Drain and remove");
  await page.getByRole("dialog").getByText("leaves the cluster for good").waitFor();
  equal((await readStore())?.state, "up");
  await submit(page.getByRole("dialog"), "Drain and remove");
  await rows.getByText("Being removed").waitFor();
  // Three stores cannot do without one of them, so the removal cannot finish before it is cancelled.
  await tableRow(page, "Regions leaving").getByText("Waiting for 1 more store").waitFor();
  await auditWithPhone(tab);

  await choose("Cancel the removal");
  await rows.getByText("Up", { exact: true }).waitFor();
  await choose("Allow leaders again");
  await rows.getByText("Leaders evicted").waitFor({ state: "detached" });
  await waitFor("four entries in the audit log", async () => {
    const entries = await api.read<ApiEvent[]>(`/auditlog-exts?q=resource=~kv/stores/${id}/`);
    return entries.filter(({ username }) => username === "admin").length === 4;
  });
}

async function checkRestoreTimes(tab: Tab, { pd }: StoreCluster, backups: string): Promise<void> {
  const { page } = tab;
  await link(page, "Restore times").click();
  await page.getByText("This cluster has reported no backup").waitFor();
  await sampan(`kv backup '${backups}' --pd ${pd}`);
  await command(page, /^sampan kv restore '.*backups' .*--pd NEW_PD$/).waitFor();
  await auditWithPhone(tab);
}

async function checkConsole(tab: Tab, region: string): Promise<void> {
  const { page } = tab;
  tab.allowStatus(503, slowReads);
  await page.goto("/admin/store");
  await page.getByRole("table", { name: "Stores" }).waitFor();
  equal(await page.getByRole("button", { name: /^Actions for/ }).count(), 0);
  const [response] = await Promise.all([
    page.waitForResponse((each) => each.url().includes("/kv/heat-map") && each.ok()),
    link(page, "Heat map").and(page.locator("main *")).click(),
  ]);
  await button(hottestRow(page), `Region ${region}`).waitFor();
  const map: ApiKvHeatMap = await response.json();
  ok(map.ranges.every((range) => !("start_key" in range || "end_key" in range)));
  const text = await textOf(page.getByRole("main"));
  doesNotMatch(text, /orders|shop/);
  match(text, /shows regions instead of keys/);
  await auditWithPhone(tab);
}

/** Without a quorum, the registry cannot even read the session. */
async function checkOutage({ page, allowStatus }: Tab, { stores }: StoreCluster): Promise<void> {
  for (const status of [500, 503]) allowStatus(status, /\/api\/v2\.0\//);
  const table = page.getByRole("table", { name: "Stores" });
  await page.goto("/admin/store");
  await table.getByText("Up", { exact: true }).nth(2).waitFor();
  await Promise.all(stores.slice(1).map(({ daemon }) => daemon.kill()));
  await page.getByText("The store is not responding").first().waitFor();
  await table.waitFor({ state: "detached" });
  await page.getByText("The store is not responding").nth(1).waitFor({ state: "detached" });
  await page.reload();
  await page.getByText(/Its metadata store may be down|Could not load this/).waitFor();
  // The requests of this page would never end.
  await page.goto("/api/v2.0/ping");
}

/** Also fails if the page cannot shrink to a phone's width. */
async function auditWithPhone(tab: Tab): Promise<void> {
  const { page } = tab;
  await audit(tab);
  await page.setViewportSize({ width: 375, height: 720 });
  await waitInPage(page, "document.documentElement.scrollWidth <= innerWidth");
  await page.setViewportSize({ width: 1280, height: 800 });
}
