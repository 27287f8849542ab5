// Checks that the links and the quoted source paths in Markdown files lead somewhere, and so do the
// references from the code to the manual.

import { deepEqual, ok } from "node:assert/strict";
import { posix } from "node:path";
import { test } from "node:test";
import { readTree, treeFiles } from "./tree.ts";

type Tree = ReadonlyMap<string, string>;

function withoutCodeBlocks(page: string): string {
  return page.replace(/^```.*?^```/gms, "");
}

/** Returns the anchors that GitHub gives the headings of a page. */
function anchorsOf(page: string): string[] {
  return [...withoutCodeBlocks(page).matchAll(/^#+ (.*)$/gm)].map(([, title = ""]) =>
    title
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-"),
  );
}

function brokenLinks(tree: Tree, path: string): string[] {
  const prose = withoutCodeBlocks(tree.get(path) ?? "").replace(/`[^`\n]*`/g, "");
  const links = [...prose.matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = ""]) => link);
  return links.filter((link) => {
    if (URL.canParse(link)) return false;
    const [file = "", anchor] = link.split("#");
    const target = file === "" ? path : posix.join(posix.dirname(path), file);
    if (anchor !== undefined) return !anchorsOf(tree.get(target) ?? "").includes(anchor);
    const folder = posix.join(target, "/");
    return !tree.has(target) && ![...tree.keys()].some((each) => each.startsWith(folder));
  });
}

/**
 * A quoted path is a source file, or anything below a top-level folder, or a folder with a parent. It
 * may leave out leading folders and `src/`, as in `kv/core/get.ts`. Build output and
 * paths with a placeholder, such as `content/NAME/`, are not checked.
 */
function brokenPaths(tree: Tree, path: string): string[] {
  const quoted = [...withoutCodeBlocks(tree.get(path) ?? "").matchAll(/`([^`\n]+)`/g)];
  const known = [...tree.keys()].flatMap((each) => [
    `/${each}/`,
    `/${each.replace("/src/", "/")}/`,
  ]);
  return quoted
    .map(([, text = ""]) => text)
    .filter(
      (text) => /^\w[\w./-]*$/.test(text) && !/(^|\/)(dist|build)\/|\b[A-Z]+\b[/.]/.test(text),
    )
    .filter((text) => /\.(ts|mjs|cjs|cc)$|^(packages|tools|test|bench|docs)\/|\/.+\/$/.test(text))
    .filter((text) => !known.some((each) => each.includes(posix.join("/", text, "/"))));
}

/** Finds `sampan docs PAGE#SECTION` and `docs/FOLDER/PAGE.md#SECTION`, each with or without the section. */
function brokenReferences(tree: Tree, source: string): string[] {
  const commands = source.matchAll(/(?:sampan|\}) docs ([\w/-]+)(?:#([\w-]+))?(?! \w)(?![\w/#-])/g);
  const paths = source.matchAll(/\bdocs\/([\w/-]+)\.md(?:#([\w-]+))?/g);
  return [...commands, ...paths]
    .filter(([, name, anchor]) => {
      const page = ["", "guides/", "reference/"]
        .map((folder) => tree.get(`docs/${folder}${name}.md`))
        .find((text) => text !== undefined);
      return page === undefined || (anchor !== undefined && !anchorsOf(page).includes(anchor));
    })
    .map(([reference]) => reference);
}

const repository: Tree = new Map(
  treeFiles().map((path) => [path, path.endsWith(".md") ? readTree(path) : ""]),
);

function inAllPages(check: (tree: Tree, path: string) => string[], tree = repository): string[] {
  return [...tree.keys()]
    .filter((path) => path.endsWith(".md"))
    .flatMap((path) => check(tree, path).map((broken) => `${path}: ${broken}`));
}

test("every relative link leads to a file, a folder or a heading", () => {
  deepEqual(inAllPages(brokenLinks), []);
});

test("every link in the installed package leads to something that is installed", () => {
  const { files } = JSON.parse(readTree("package.json")) as { files: string[] };
  // npm adds these two to every package.
  const entries = [...files, "README.md", "LICENSE"];
  const installed = new Map(
    [...repository].filter(([path]) => entries.some((entry) => `${path}/`.startsWith(`${entry}/`))),
  );
  ok(installed.has("docs/README.md"));
  deepEqual(inAllPages(brokenLinks, installed), []);
});

test("every quoted source path exists", () => {
  deepEqual(inAllPages(brokenPaths), []);
});

test("every page and section that a message or a comment refers to exists", () => {
  const broken = [...repository.keys()]
    .filter((path) => /^(packages|charts|deploy)\/.*\.(tsx?|[cm]js|yaml|txt|service)$/.test(path))
    .filter((path) => !path.includes(".test."))
    .flatMap((path) =>
      brokenReferences(repository, readTree(path)).map((reference) => `${path}: ${reference}`),
    );
  deepEqual(broken, []);
});

test("missing files, headings and paths are found", () => {
  const page = [
    "# The `kv` store",
    "[a](#the-kv-store) [b](../packages) [c](https://example.com/x) [d](gone.md) [e](page.md#gone)",
    "`kv/core/get.ts` `packages/kv/` `core/gone.ts` `et.ts` `packages/gone` `kv/gone/` `/v2/`",
  ].join("\n");
  const tree = new Map([
    ["docs/page.md", page],
    ["packages/kv/src/core/get.ts", ""],
  ]);
  deepEqual(brokenLinks(tree, "docs/page.md"), ["gone.md", "page.md#gone"]);
  const source = [
    "`sampan docs page#the-kv-store` docs/page.md `sampan docs words to search for`",
    "`sampan docs page#gone` (sampan docs gone) docs/gone.md",
  ].join("\n");
  deepEqual(brokenReferences(tree, source), [
    "sampan docs page#gone",
    "sampan docs gone",
    "docs/gone.md",
  ]);
  deepEqual(brokenPaths(tree, "docs/page.md"), [
    "core/gone.ts",
    "et.ts",
    "packages/gone",
    "kv/gone/",
  ]);
});
