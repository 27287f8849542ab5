// Audits the page that a tab shows with axe-core.

import { deepEqual } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import type { Tab } from "./browser.ts";

export interface Violation {
  readonly impact: string;
  readonly text: string;
}

const axeFile = createRequire(import.meta.url).resolve("axe-core/axe.min.js");

const runAxe = `axe.run({ resultTypes: ["violations"] }).then(({ violations }) =>
  violations.map(({ id, impact, nodes: [node] }) =>
    ({ impact, text: id + " in " + node.html.slice(0, 200) + " " + node.failureSummary })))`;

export async function findViolations({ page, settle }: Tab): Promise<Violation[]> {
  if (!(await page.evaluate("'axe' in globalThis"))) {
    await page.evaluate(await readFile(axeFile, "utf8"));
  }
  await settle();
  return page.evaluate<Violation[]>(runAxe);
}

/** Fails on any violation, whatever its impact. */
export async function audit(tab: Tab): Promise<void> {
  const texts = (await findViolations(tab)).map(({ text }) => text);
  deepEqual(texts, [], texts.join("\n"));
}
