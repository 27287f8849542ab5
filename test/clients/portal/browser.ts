// Starts the Chromium on PATH, and opens pages that record everything that goes wrong in them.

import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";
import { findCommand } from "../../harness/command.ts";
import type { Need } from "../client.ts";

/** The headless shell is the same engine without the browser's own interface, and needs less CPU time. */
const programs = ["chromium-headless-shell", "chromium"];

export function findBrowser(): string | null {
  return programs.map(findCommand).find((path) => path !== null) ?? null;
}

export const browserNeeds: readonly Need[] = [
  {
    // A getter, because the answer changes with the install.
    get command() {
      return findBrowser() ?? "chromium";
    },
    packages: programs,
  },
];

export interface Tab {
  readonly page: Page;
  /** Signs in through the API, without the form. */
  signIn(username: string, password: string): Promise<void>;
  /** Tolerates the console error that Chromium logs for a response with this status. */
  allowStatus(status: number, url: RegExp): void;
  /** Waits until no request is in flight, nothing is loading and no transition is running. */
  settle(): Promise<void>;
  /** Console errors, uncaught exceptions, native dialogs and requests to other hosts. */
  readonly problems: readonly string[];
  close(): Promise<void>;
}

/** Only ends a wait that hangs, so it is generous enough for a busy machine. Lower it to debug. */
const timeoutMs = Number(process.env["PORTAL_TIMEOUT_MS"] ?? 120_000);

// Counts requests inside the page, so that the count cannot lag behind what the page shows.
const countRequests = `{
  const send = fetch;
  globalThis.requestsInFlight = 0;
  globalThis.fetch = (...args) => {
    requestsInFlight += 1;
    return send(...args).finally(() => { requestsInFlight -= 1; });
  };
}`;

const isSettled = `requestsInFlight === 0
  && document.querySelector("[aria-busy=true]") === null
  && document.getAnimations().every((animation) => !(animation instanceof CSSTransition))`;

export function launchBrowser(): Promise<Browser> {
  const executablePath = findBrowser();
  if (executablePath === null) throw new Error("chromium is not on PATH; install it first");
  return chromium.launch({
    executablePath,
    timeout: timeoutMs,
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      "--no-proxy-server",
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    ],
  });
}

/**
 * A notification stays open while the pointer is on it. Unlike a person's, this pointer rests where it
 * last clicked, so a notification that appears there would cover the buttons below it for ever.
 */
const ignoreRestingPointer = `
  for (const [type, entered] of [["mouseover", "target"], ["mouseout", "relatedTarget"]]) {
    addEventListener(type, (event) => {
      if (event[entered]?.closest?.(".mantine-Notifications-root")) event.stopPropagation();
    }, true);
  }
`;

/** The tab has its own cookies and an empty cache. Paths are relative to `url`. */
export async function openTab(
  browser: Browser,
  url: string,
  options: BrowserContextOptions = {},
): Promise<Tab> {
  const context = await browser.newContext({
    baseURL: url,
    locale: "en-US",
    reducedMotion: "reduce",
    viewport: { width: 1280, height: 800 },
    ...options,
  });
  context.setDefaultTimeout(timeoutMs);
  await context.addInitScript(countRequests);
  await context.addInitScript(ignoreRestingPointer);
  const page = await context.newPage();
  const problems: string[] = [];
  const allowed: { status: number; url: RegExp }[] = [];

  page.on("console", (message) => {
    if (message.type() !== "error") return;
    const source = message.location().url;
    const status = Number(/^Failed to load resource: .* status of (\d+)/.exec(message.text())?.[1]);
    if (allowed.some((each) => each.status === status && each.url.test(source))) return;
    problems.push(`console error: ${message.text()} (${source})`);
  });
  page.on("pageerror", (error) => problems.push(`uncaught exception: ${error.message}`));
  page.on("dialog", (dialog) => {
    problems.push(`native dialog: ${dialog.message()}`);
    dialog.dismiss().catch(() => {});
  });
  context.on("request", (request) => {
    if (new URL(request.url()).origin === url) return;
    problems.push(`request to another host: ${request.url()}`);
  });

  return {
    page,
    problems,
    async signIn(username, password) {
      const form = { principal: username, password };
      // On a busy machine, the server may close an idle connection just as it is reused.
      await context.request.post("/c/login", { form, failOnStatusCode: true, maxRetries: 2 });
    },
    allowStatus: (status, pattern) => void allowed.push({ status, url: pattern }),
    settle: () => waitInPage(page, isSettled),
    close: () => context.close(),
  };
}

/**
 * Waits until the expression is true. Playwright's `waitForFunction` uses `eval` in the page, which
 * the portal's Content-Security-Policy forbids.
 */
export async function waitInPage(page: Page, expression: string): Promise<void> {
  await page.evaluate(`new Promise((resolve, reject) => {
    const deadline = performance.now() + ${timeoutMs};
    const check = () => {
      if (${expression}) resolve();
      else if (performance.now() < deadline) setTimeout(check, 20);
      else reject(new Error("timed out waiting for " + ${JSON.stringify(expression)}));
    };
    check();
  })`);
}

/** Returns the compressed size of the scripts that the page has loaded so far. */
export function loadedScriptBytes(page: Page): Promise<number> {
  return page.evaluate<number>(`performance.getEntriesByType("resource")
    .filter((entry) => new URL(entry.name).pathname.endsWith(".js"))
    .reduce((sum, entry) => sum + entry.encodedBodySize, 0)`);
}
