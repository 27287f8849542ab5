// The pages to which findings link are pages of the portal.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../harness/root.ts";
import { collectHealthChecks } from "./health-checks.ts";

const read = (path: string): string => readFileSync(join(root, "packages", path), "utf8");

/** The route files cannot be loaded without a browser, so this reads their paths, file by file. */
function readRouteFiles(): string[][] {
  return readdirSync(join(root, "packages/portal/src/pages"), { recursive: true, encoding: "utf8" })
    .filter((path) => /routes\.tsx?$/.test(path))
    .map((path) => read(`portal/src/pages/${path}`))
    .map((text) => Array.from(text.matchAll(/\bpath: "([^"]+)"/g), ([, path = ""]) => path));
}

test("every page that a health check names is a route of the portal", async () => {
  const routes = new Set(
    // A route may be the child of another in its file.
    readRouteFiles().flatMap((paths) =>
      paths.flatMap((a) => [a, ...paths.map((b) => `${a}/${b}`)]),
    ),
  );
  const files = new Set((await collectHealthChecks()).map(({ file }) => file));
  const pages = [...files]
    .filter((file) => !file.startsWith("cli/"))
    .flatMap((file) => [
      ...read(file).matchAll(/["`]\/(?:admin|projects\/\$\{\w+(?:\.\w+)?\})\/([^"`]+)/g),
    ])
    .map(([, page = ""]) => page);
  assert.ok(
    pages.includes("store/heat-map") && pages.includes("signers"),
    "the search finds no pages",
  );
  assert.deepEqual(
    pages.filter((page) => !routes.has(page)),
    [],
  );
});
