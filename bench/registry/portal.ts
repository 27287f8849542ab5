// Measures the time from opening a URL of the portal until its list shows rows, in Chromium, with
// the 100,000 artifacts of the management benchmark. The target is 1 s. Also measures the
// JavaScript of the first page.

import type { Browser, Page } from "playwright-core";
import { findBrowser, launchBrowser, loadedScriptBytes, openTab } from "#clients/portal/browser";
import { adminPassword } from "../contenders/sampan.ts";
import { type BenchOptions, BenchRefusal, type Row, row } from "../harness/result.ts";
import { withLargeRegistry } from "./management.ts";

const targetMs = 1_000;
const targetScriptKB = 400;
const largeRepository = "/projects/project-000/repositories/large";

const lists: readonly (readonly [name: string, path: string])[] = [
  ["projects", "/projects"],
  ["repositories of a project", "/projects/project-000"],
  ["artifacts of a repository", "/projects/project-001/repositories/team/app-001"],
  ["artifacts of a repository with 20,000", largeRepository],
  ["artifacts of a repository with 20,000, page 500", `${largeRepository}?page=500`],
  ["artifacts of a repository with 20,000, filtered", `${largeRepository}?search=1.0.19`],
  ["search that finds 1,000 repositories", "/search?q=service"],
  ["quotas", "/admin/quotas"],
  ["audit log", "/admin/audit-log"],
  ["audit log, before its 1,000th entry", "/admin/audit-log?page=1000"],
  ["audit log of a project", "/projects/project-000/audit-log"],
];

// Resolves with the time since the navigation began, after the first frame with a row is painted.
const watchForRows = `globalThis.rowsShownMs = new Promise((resolve) => {
  const check = () => {
    if (document.querySelector("main tbody tr") === null) requestAnimationFrame(check);
    else setTimeout(() => resolve(performance.now()));
  };
  requestAnimationFrame(check);
})`;

export async function benchPortal({ only, rounds }: BenchOptions): Promise<Row[]> {
  if (findBrowser() === null) throw new BenchRefusal("chromium is not on PATH; install it first");
  return withLargeRegistry(async ({ url }) => {
    const browser = await launchBrowser();
    try {
      const rows = [await measureScripts(browser, url)];
      for (const [work, path] of lists.filter(([name]) => name.includes(only))) {
        console.error(`measuring ${path}`);
        const visits: Visits[] = [];
        while (visits.length < rounds) visits.push(await visitTwice(browser, url, path));
        const what = { work, better: "less", bar: 1, rounds } as const;
        const target = { name: "target", figures: [targetMs] };
        const first = visits.map((each) => each.firstMs);
        const second = visits.map((each) => each.secondMs);
        rows.push(
          row({ ...what, unit: "ms, empty browser cache" }, first, target),
          row({ ...what, unit: "ms, reload" }, second, target),
        );
      }
      return rows;
    } finally {
      await browser.close();
    }
  });
}

async function measureScripts(browser: Browser, url: string): Promise<Row> {
  const tab = await openTab(browser, url);
  await tab.signIn("admin", adminPassword);
  await tab.page.goto("/");
  await tab.page.getByRole("row").first().waitFor();
  await tab.settle();
  const kilobytes = (await loadedScriptBytes(tab.page)) / 1000;
  await tab.close();
  return row(
    { work: "JavaScript of the first page", unit: "kB", better: "less", bar: 1, rounds: 1 },
    [kilobytes],
    { name: "target", figures: [targetScriptKB] },
  );
}

interface Visits {
  readonly firstMs: number;
  readonly secondMs: number;
}

async function visitTwice(browser: Browser, url: string, path: string): Promise<Visits> {
  const tab = await openTab(browser, url);
  await tab.signIn("admin", adminPassword);
  await tab.page.addInitScript(watchForRows);
  await tab.page.goto(path);
  const firstMs = await timeUntilRows(tab.page);
  await tab.settle();
  await tab.page.reload();
  const secondMs = await timeUntilRows(tab.page);
  await tab.close();
  if (tab.problems.length > 0) throw new Error(`${path}: ${tab.problems.join("\n")}`);
  return { firstMs, secondMs };
}

async function timeUntilRows(page: Page): Promise<number> {
  const time = page.evaluate<number>("rowsShownMs");
  // The locator provides the timeout, but it polls too slowly for the measurement.
  const [ms] = await Promise.all([time, page.locator("main tbody tr").first().waitFor()]);
  return ms;
}
