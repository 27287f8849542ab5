// No released package export disappears. The compiler lists the names, because types do not exist at
// run time.

import assert from "node:assert/strict";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { API, SymbolFlags } from "typescript/unstable/sync";
import { root } from "../harness/root.ts";
import { assertNoneDisappeared, releasedList } from "./released-names.ts";
import { createSandbox } from "./sandbox.ts";

interface PackageFile {
  readonly name: string;
  readonly exports: Readonly<Record<string, { readonly source: string }>>;
}

/** Returns the source file of each import specifier, such as `@sampan/kv/txn`. */
async function entryPoints(): Promise<Map<string, string>> {
  const entries = new Map<string, string>();
  const packages = join(root, "packages");
  for (const folder of await readdir(packages)) {
    const text = await readFile(join(packages, folder, "package.json"), "utf8");
    const { name, exports }: PackageFile = JSON.parse(text);
    for (const [subpath, { source }] of Object.entries(exports)) {
      entries.set(name + subpath.slice(1), join(packages, folder, source));
    }
  }
  return entries;
}

test("no released subpath, value or type disappears from a package", async (context) => {
  const entries = await entryPoints();
  const configFile = join((await createSandbox(context)).directory, "tsconfig.json");
  const compilerOptions = { module: "nodenext", customConditions: ["source"], types: [] };
  await writeFile(configFile, JSON.stringify({ compilerOptions, files: [...entries.values()] }));
  const api = new API({ cwd: root });
  context.after(() => api.close());
  const project = api.updateSnapshot({ openProjects: [configFile] }).getProject(configFile);
  assert.ok(project !== undefined);
  const { checker, program } = project;

  const { bin, exports } = JSON.parse(await readFile(join(root, "package.json"), "utf8"));
  const names = [
    ...entries.keys(),
    ...Object.keys(exports).map((subpath) => `installed sampan${subpath.slice(1)}`),
    ...Object.keys(bin).map((program) => `installed program ${program}`),
  ];
  for (const [specifier, path] of entries) {
    const source = program.getSourceFile(path);
    assert.ok(source !== undefined, `${specifier} points to a missing file: ${path}`);
    const module = checker.getSymbolAtLocation(source);
    for (const symbol of module === undefined ? [] : checker.getExportsOfModule(module)) {
      const isAlias = (symbol.flags & SymbolFlags.Alias) !== 0;
      const { flags } = isAlias ? checker.getAliasedSymbol(symbol) : symbol;
      if ((flags & SymbolFlags.Value) !== 0) names.push(`${specifier} value ${symbol.name}`);
      if ((flags & SymbolFlags.Type) !== 0) names.push(`${specifier} type ${symbol.name}`);
    }
  }
  await assertNoneDisappeared(releasedList("exports"), names);
});
