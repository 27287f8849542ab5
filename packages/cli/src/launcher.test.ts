// Tests which code bin/sampan.cjs runs, and where bin/compile-cache.cjs keeps compiled code.

import { deepEqual, equal } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";

const { prepareFolder } = createRequire(import.meta.url)("../bin/compile-cache.cjs") as {
  prepareFolder(environment: NodeJS.ProcessEnv, name: string): string | null;
};

function temporaryFolder(context: TestContext): string {
  const folder = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "sampan-launcher-")));
  context.after(() => fs.rmSync(folder, { recursive: true }));
  return folder;
}

test("a clone runs the bundle only while it matches dist/, and without an import hook", (context) => {
  const cli = join(temporaryFolder(context), "packages", "cli");
  const write = (path: string, text: string) => {
    fs.mkdirSync(dirname(join(cli, path)), { recursive: true });
    fs.writeFileSync(join(cli, path), text);
  };
  const run = (...flags: string[]) =>
    execFileSync(process.execPath, [...flags, join(cli, "bin/sampan.cjs")], { encoding: "utf8" });
  fs.cpSync(new URL("../bin", import.meta.url), join(cli, "bin"), { recursive: true });
  write("src/process.ts", "");
  write("dist/process.js", 'console.log("dist")');
  write("build/bundle/process.js", 'console.log("bundle")');
  equal(run(), "dist\n");

  fs.utimesSync(join(cli, "dist/process.js"), 2, 2);
  write("build/inputs.json", JSON.stringify([["packages/cli/dist/process.js", 2000]]));
  equal(run(), "bundle\n");
  equal(run("--import=node:os"), "dist\n");
  // A restored file is older than the bundle.
  fs.utimesSync(join(cli, "dist/process.js"), 1, 1);
  equal(run(), "dist\n");
});

test("the compile cache is private, and keeps the four newest folders", (context) => {
  const HOME = temporaryFolder(context);
  const cache = join(HOME, ".cache/sampan/compiled");
  for (const [index, name] of [..."fedcba"].entries()) {
    equal(prepareFolder({ HOME }, name), join(cache, name));
    fs.utimesSync(join(cache, name), index, index);
  }
  deepEqual(fs.readdirSync(cache), [..."abcd"]);
  equal(fs.statSync(cache).mode & 0o777, 0o700);
  equal(prepareFolder({ HOME, XDG_CACHE_HOME: HOME }, "a"), join(HOME, "sampan/compiled/a"));
});

test("there is no compile cache without a home directory", (context) => {
  const folder = temporaryFolder(context);
  for (const HOME of [undefined, ".", join(folder, "missing")])
    equal(prepareFolder({ HOME }, "a"), null);
  deepEqual(fs.readdirSync(folder), []);
});

test("there is no compile cache if another user could change any folder on its path", (context) => {
  const top = temporaryFolder(context);
  const HOME = join(top, "home");
  const cache = join(HOME, ".cache/sampan/compiled/a");
  fs.mkdirSync(HOME, { mode: 0o700 });
  for (let folder = cache; folder.startsWith(top); folder = dirname(folder)) {
    equal(prepareFolder({ HOME }, "a"), cache);
    fs.chmodSync(folder, 0o770);
    equal(prepareFolder({ HOME }, "a"), null, folder);
    fs.chmodSync(folder, 0o700);
    if (process.geteuid?.() !== 0) continue;
    fs.chownSync(folder, 65534, 0);
    equal(prepareFolder({ HOME }, "a"), null, folder);
    fs.chownSync(folder, 0, 0);
  }
  fs.rmdirSync(cache);
  fs.symlinkSync(top, cache);
  equal(prepareFolder({ HOME }, "a"), null);
});
