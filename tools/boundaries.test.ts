// Checks every import against the rules in boundaries.ts and registry-areas.ts.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import test from "node:test";
import { areaViolation, renderRules } from "./boundaries.ts";
import { type EntryPoints, importsOf, resolveImport } from "./imports.ts";
import { entryOf, orderViolation, registryAreas } from "./registry-areas.ts";
import { isCore } from "./tidy.ts";
import { readTree, root, treeFiles } from "./tree.ts";

const files = treeFiles();
const sources = files.filter((path) => /\.tsx?$/.test(path) && !path.endsWith(".d.ts"));
const manifests = files.filter((path) => /^packages\/[^/]+\/package\.json$/.test(path));
const entryPoints = packageEntryPoints();

interface Manifest {
  readonly name: string;
  readonly devDependencies?: Record<string, string>;
  readonly exports?: Record<string, { readonly source: string }>;
  readonly dependencies?: Record<string, string>;
}

function manifestOf(path: string): Manifest {
  return JSON.parse(readTree(path));
}

function packageEntryPoints(): EntryPoints {
  const map = new Map<string, string>();
  for (const path of manifests) {
    const manifest = manifestOf(path);
    for (const [specifier, target] of Object.entries(manifest.exports ?? {})) {
      const file = join(path.replace("/package.json", ""), target.source);
      map.set(specifier === "." ? manifest.name : `${manifest.name}/${specifier.slice(2)}`, file);
    }
  }
  return map;
}

/** Tests and their shared code may import any package export. */
function isTest(file: string): boolean {
  return file.endsWith(".test.ts") || file.includes("/testing/");
}

/** For each entry file of the registry's areas, the file that each of its named values comes from. */
const origins = new Map(
  registryAreas.map(entryOf).map((entry) => {
    const named = importsOf(readTree(entry)).flatMap(({ specifier, values }) =>
      values.map(({ alias }) => [alias, resolveImport(entry, specifier, entryPoints)] as const),
    );
    return [entry, new Map(named)];
  }),
);

test("every import follows the import rules", () => {
  const broken: string[] = [];
  for (const file of sources) {
    for (const { specifier, typesOnly, line, values } of importsOf(readTree(file))) {
      const at = `${file}:${line}: `;
      const target = resolveImport(file, specifier, entryPoints);
      if (target === null) {
        const ours = specifier.startsWith("@sampan/");
        if (ours) broken.push(`${at}${specifier} is not in the exports of its package`);
        continue;
      }
      const crosses = packageOf(file) !== packageOf(target);
      if (crosses && specifier.startsWith(".")) {
        broken.push(`${at}reaches into ${packageOf(target)} by path: import one of its exports`);
      }
      if (isTest(file)) continue;
      // Pure code may take only pure values from an entry file. Those without an origin are schemas.
      const defining = values.flatMap(({ name }) => origins.get(target)?.get(name) ?? []);
      const reasons = [
        orderViolation(file, target),
        ...(origins.has(target) ? defining : [target]).map((each) =>
          areaViolation(file, each, typesOnly),
        ),
      ];
      for (const reason of reasons) if (reason !== null) broken.push(at + reason);
    }
  }
  assert.deepEqual(broken, []);
});

test("the order of the registry's areas rejects the imports that it bans", () => {
  const check = (from: string, to: string) =>
    orderViolation(`packages/registry/src/${from}`, `packages/registry/src/${to}`) ?? "allowed";
  assert.equal(check("remote/a/a.ts", "content/index.ts"), "allowed");
  assert.equal(check("remote/a/a.ts", "remote/b/b.ts"), "allowed");
  assert.equal(check("registry.ts", "operation/index.ts"), "allowed");
  assert.equal(check("checks.ts", "base/core/rbac.ts"), "allowed");
  assert.match(check("content/a/a.ts", "remote/index.ts"), /above it/);
  assert.match(check("remote/a/a.ts", "content/b/b.ts"), /from content\/index.ts/);
  assert.match(check("registry.ts", "content/b/b.ts"), /from content\/index.ts/);
  assert.match(check("remote/a/a.ts", "remote/index.ts"), /the file itself/);
  assert.match(check("operation/a.ts", "registry.ts"), /above all areas/);
  assert.match(check("shared/a.ts", "base/index.ts"), /not an area/);
});

test("an area's entry file names no value that only its own area uses", () => {
  const used = new Set(
    sources
      .filter((file) => file.startsWith("packages/registry/") && !isTest(file))
      .flatMap((file) =>
        importsOf(readTree(file)).flatMap(({ specifier, values }) =>
          values.map(({ name }) => `${resolveImport(file, specifier, entryPoints)}: ${name}`),
        ),
      ),
  );
  const named = [...origins].flatMap(([entry, files]) =>
    [...files.keys()].map((name) => `${entry}: ${name}`),
  );
  assert.deepEqual(
    named.filter((each) => !used.has(each)),
    [],
  );
});

function packageOf(file: string): string {
  return file.startsWith("packages/")
    ? file.split("/").slice(0, 2).join("/")
    : (file.split("/")[0] ?? "");
}

test("every package export points at an existing file", () => {
  const missing = [...entryPoints]
    .filter(([, file]) => !files.includes(file))
    .map(([specifier]) => specifier);
  assert.deepEqual(missing, []);
});

test("core imports nothing from Node but the synchronous hash", () => {
  const broken: string[] = [];
  for (const file of sources.filter((path) => isCore(path) && !isTest(path))) {
    for (const { specifier, typesOnly, line } of importsOf(readTree(file))) {
      // Matching is synchronous, and each of these files loads a pure library on first use.
      if (specifier === "node:module" && /\/core\/(selector|re2)\.ts$/.test(file)) continue;
      if (specifier.startsWith("node:") && !typesOnly && specifier !== "node:crypto") {
        broken.push(`${file}:${line}: ${specifier}`);
      }
    }
  }
  assert.deepEqual(broken, []);
});

test("no file reaches itself through its imports, not even those of types", () => {
  assert.deepEqual(cyclesOf(new Map(sources.map((file) => [file, targetsOf(file)]))), []);
});

test("a cycle is reported with its files", () => {
  const edges = new Map(Object.entries({ a: ["b", "d"], b: ["c", "d"], c: ["b"] }));
  assert.deepEqual(cyclesOf(edges), ["b → c → b"]);
});

function cyclesOf(edges: ReadonlyMap<string, readonly string[]>): string[] {
  const done = new Set<string>();
  const cycles: string[] = [];
  const visit = (file: string, path: string[]) => {
    const start = path.indexOf(file);
    if (start >= 0) cycles.push([...path.slice(start), file].join(" → "));
    if (start >= 0 || done.has(file)) return;
    for (const next of edges.get(file) ?? []) visit(next, [...path, file]);
    done.add(file);
  };
  for (const file of edges.keys()) visit(file, []);
  return cycles;
}

function targetsOf(file: string): string[] {
  return importsOf(readTree(file))
    .map((entry) => resolveImport(file, entry.specifier, entryPoints))
    .filter((target) => target !== null);
}

test("every runtime dependency is pinned exactly and has its line in the dependencies record", () => {
  const record = readTree("docs/development/adr/0004-dependencies.md");
  const broken: string[] = [];
  for (const path of manifests) {
    for (const [name, version] of Object.entries(manifestOf(path).dependencies ?? {})) {
      if (name.startsWith("@sampan/")) continue;
      if (!/^\d+\.\d+\.\d+$/.test(version)) broken.push(`${path}: ${name} ${version} is not exact`);
      if (!record.includes(`\`${name}\``))
        broken.push(`${path}: ${name} has no line in the record`);
    }
  }
  assert.deepEqual(broken, []);
});

test("a package imports only what its own manifest names", () => {
  const broken: string[] = [];
  for (const file of sources.filter((path) => path.startsWith("packages/") && !isTest(path))) {
    const manifest = manifestOf(`${packageOf(file)}/package.json`);
    for (const { specifier, line } of importsOf(readTree(file))) {
      const own = specifier.startsWith(".") || specifier.startsWith("node:");
      const name = specifier
        .split("/")
        .slice(0, specifier.startsWith("@") ? 2 : 1)
        .join("/");
      if (own || name === manifest.name) continue;
      // The portal is bundled, so its libraries are not installed with Sampan.
      const isBundled = manifest.name === "@sampan/portal";
      const listed = isBundled ? manifest.devDependencies : manifest.dependencies;
      if (listed?.[name] === undefined) broken.push(`${file}:${line}: ${name}`);
    }
  }
  assert.deepEqual(broken, []);
});

test("the page of import rules is up to date", () => {
  const page = readTree("docs/development/import-rules.md");
  const block = /(<!-- rules -->\n)[\s\S]*?(\n<!-- \/rules -->)/;
  assert.match(page, block);
  const fresh = page.replace(block, (_, open, close) => `${open}${renderRules()}${close}`);
  if (process.env["SAMPAN_REWRITE"] === "1")
    writeFileSync(join(root, "docs/development/import-rules.md"), fresh);
  else assert.equal(page, fresh, "run: npm test -- tools/boundaries --rewrite");
});
