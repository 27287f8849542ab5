// Visits every page of the portal. None may have a serious axe finding, overflow a phone's screen or break
// words there. Those that are listed for both colour schemes may have no finding at all.

import { deepEqual } from "node:assert/strict";
import type { ApiReplicationExecution } from "@sampan/registry/schema";
import type { Page } from "playwright-core";
import { findViolations } from "./axe.ts";
import { type Tab, waitInPage } from "./browser.ts";
import type { DemoSite } from "./demo/site.ts";
import { artifactPage, type TabCheck } from "./fixture.ts";

/** `shows` is text that appears once the page has loaded. */
type Stop = readonly [path: string, shows: string, schemes?: "light and dark"];

const both = "light and dark";
const desktop = { width: 1280, height: 800 };
const phone = { width: 375, height: 720 };

// Resolves after two frames, when the page has reacted to a new size or colour scheme.
const nextFrames =
  "new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))";

// Lists the ordinary words that a table cell breaks across two lines.
const brokenWords = `(() => {
  const broken = new Set();
  const texts = document.createTreeWalker(document.querySelector("main"), NodeFilter.SHOW_TEXT);
  const range = document.createRange();
  for (let text = texts.nextNode(); text !== null; text = texts.nextNode()) {
    if (text.parentElement.closest("td") === null) continue;
    for (const { 0: word, index } of text.data.matchAll(/(?<!\\S)[A-Za-z]{2,16}(?!\\S)/g)) {
      range.setStart(text, index);
      range.setEnd(text, index + word.length);
      if (new Set([...range.getClientRects()].map(({ top }) => top)).size > 1) broken.add(word);
    }
  }
  return [...broken];
})()`;

/** A short run opens every page, but audits only those that are listed for both colour schemes. */
export const tours = (isShortRun: boolean): readonly TabCheck[] => [
  {
    name: "has an accessible sign-in page that fits a phone",
    user: null,
    run: (tab) =>
      tour(tab, [
        ["/sign-in", "Browse public projects", both],
        ["/oidc-onboard?username=ann", "Choose a username"],
      ]),
  },
  {
    name: "has accessible project and account pages that fit a phone",
    user: "project-admin",
    run: async (tab, { site }) => tour(tab, await projectStops(site), isShortRun),
  },
  {
    name: "has accessible administration pages that fit a phone",
    user: "admin",
    run: async (tab, { site }) => tour(tab, await administrationStops(site), isShortRun),
  },
];

async function projectStops(site: DemoSite): Promise<Stop[]> {
  const image = await artifactPage(site, "shop/storefront", "2.3.0");
  const index = await artifactPage(site, "shop/storefront", "2.4.1");
  const chart = await artifactPage(site, "shop/charts/storefront", "1.2.0");
  const model = await artifactPage(site, "shop/models/assistant", "1.0");
  const [webhook] = await site.api.read<{ id: number }[]>("/projects/shop/webhook/policies");
  return [
    ["/projects", "library", both],
    ["/search?q=store", "shop/storefront"],
    ["/search?q=package%3A+coreutils", "shop/storefront"],
    ["/projects/shop", "checkout"],
    ["/projects/shop/members", "limited-guest"],
    ["/projects/shop/robots", "Pushes release builds"],
    ["/projects/shop/security", "Block vulnerable images"],
    ["/projects/shop/signers", "release-key"],
    ["/projects/shop/labels", "canary"],
    ["/projects/shop/immutable-tags", "2.4.*"],
    ["/projects/shop/retention", "Would delete"],
    ["/projects/shop/trash", "shop/coupons"],
    ["/projects/shop/history/checkout:latest", "In the recycle bin", both],
    ["/projects/shop/webhooks", "Artifact pushed"],
    [`/projects/shop/webhooks/${webhook?.id}`, "Redeliver"],
    ["/projects/shop/preheat", "storefront:2.*"],
    ["/projects/shop/preheat/releases", "Executions of releases"],
    ["/projects/shop/audit-log", "shop/storefront"],
    ["/projects/shop/settings", "Visibility"],
    ["/projects/shop/repositories/storefront", "2.5.0-rc.1", both],
    ["/projects/shop/repositories/storefront?tab=description", "CATALOG_URL"],
    [image, "org.opencontainers.image.source"],
    [`${image}?tab=layers`, "RUN npm ci"],
    [`${image}?tab=vulnerabilities`, "SAMPLE-1001", both],
    [`${image}?tab=sbom`, "coreutils"],
    [`${image}?tab=signatures`, "Verdict"],
    [`${image}?tab=nodes`, "No node has pulled"],
    [`${index}?tab=platforms`, "linux/arm64"],
    [`${chart}?tab=readme`, "The number of pods"],
    [`${chart}?tab=values`, "shop.example.com"],
    [`${model}?tab=card`, "text-generation"],
    [`${model}?tab=files`, "adapter_model.safetensors"],
    ["/account", "Change password", both],
    ["/account/tokens", "No access tokens"],
  ];
}

async function administrationStops({ api }: DemoSite): Promise<Stop[]> {
  const [execution] = await api.read<ApiReplicationExecution[]>("/replication/executions");
  const policy = `/admin/replication/${execution?.policy_id}`;
  return [
    ["/admin", "Stored blobs", both],
    ["/admin/history", "Mean latency", both],
    ["/admin/health", "Check now", both],
    ["/admin/security", "SAMPLE-1001", both],
    ["/admin/security/vulnerabilities", "sample-router"],
    ["/admin/security/running", "No node reports its containers"],
    ["/admin/security/scanning", "PyPI"],
    ["/admin/security/scanners", "Built in"],
    ["/admin/security/allowlist", "The allowlist is empty"],
    ["/admin/security/blocks", "No image is blocked"],
    ["/admin/security/signers", "platform-key"],
    ["/admin/users", "developer@example.com"],
    ["/admin/groups", "No groups"],
    ["/admin/roles", "Limited guest"],
    ["/admin/access", "Project visibility", both],
    ["/admin/authentication", "Login provider"],
    ["/admin/robots", "deployer"],
    ["/admin/keys", "Sealing key", both],
    ["/admin/registries", "Healthy"],
    ["/admin/replication", "shop-to-second-site"],
    [policy, "Executions"],
    [`${policy}/executions/${execution?.id}`, "Each task covers"],
    ["/admin/quotas", "sandbox"],
    ["/admin/policies/defaults", "Proxy caches do not get"],
    ["/admin/webhooks", "No webhooks"],
    ["/admin/labels", "deprecated"],
    ["/admin/trash", "prototype"],
    ["/admin/audit-log", "Audit log"],
    ["/admin/audit-log/purge", "No runs yet"],
    ["/admin/settings", "Read-only"],
    ["/admin/jobs", "Background work"],
    ["/admin/jobs/queues", "Image scan"],
    ["/admin/jobs/schedules", "Schedules"],
    ["/admin/gc", "Succeeded"],
    ["/admin/p2p", "From peers"],
    ["/admin/roll-outs", "library/weights:1.0", both],
    ["/admin/backups", "Next backup"],
    ["/explorer", "Requires"],
    ["/admin/preheat", "Built in"],
    ["/admin/store", "Accepts writes"],
  ];
}

async function tour(tab: Tab, stops: readonly Stop[], isShortRun = false): Promise<void> {
  const { page } = tab;
  const findings: string[] = [];
  const audit = async ([path, , schemes]: Stop, scheme: "light" | "dark") => {
    for (const { impact, text } of await findViolations(tab)) {
      const counts = schemes === both || impact === "serious" || impact === "critical";
      if (counts) findings.push(`${path} (${scheme}): ${text}`);
    }
  };
  const useScheme = async (colorScheme: "light" | "dark") => {
    await page.emulateMedia({ colorScheme });
    await waitInPage(
      page,
      `document.documentElement.dataset.mantineColorScheme === "${colorScheme}"`,
    );
    await page.evaluate(nextFrames);
  };

  for (const [index, stop] of stops.entries()) {
    const [path, shows, schemes] = stop;
    if (index === 0) {
      await page.goto(path);
    } else {
      // The detour ensures that nothing of the previous page is mistaken for this one.
      await navigate(page, "/nowhere");
      await page.getByRole("main").getByText("Page not found").waitFor();
      await navigate(page, path);
    }
    await page.getByRole("main").getByText(shows).filter({ visible: true }).first().waitFor();
    await tab.settle();
    if (isShortRun && schemes !== both) continue;
    await audit(stop, "light");
    if (schemes === both) {
      await useScheme("dark");
      await audit(stop, "dark");
      await useScheme("light");
    }

    await page.setViewportSize(phone);
    await page.evaluate(nextFrames);
    await tab.settle();
    const width = await page.evaluate<number>("document.documentElement.scrollWidth");
    if (width > phone.width) findings.push(`${path} is ${width} px wide on a phone`);
    const words = await page.evaluate<string[]>(brokenWords);
    if (words.length > 0) findings.push(`${path} breaks words on a phone: ${words.join(", ")}`);
    await page.setViewportSize(desktop);
  }
  deepEqual(findings, [], findings.join("\n"));
}

/** The router follows the history. This costs much less CPU time than loading the portal again. */
async function navigate(page: Page, path: string): Promise<void> {
  await page.evaluate(`history.pushState(null, "", ${JSON.stringify(path)});
    dispatchEvent(new PopStateEvent("popstate"))`);
}
