// Runs TiDB's own Go tests of pessimistic transactions, from the Go module cache, on the store.

import assert from "node:assert/strict";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { isInstalled, run, tryRun } from "../../harness/command.ts";
import { programFolder } from "../built-programs.ts";
import type { Check, PreparedNeed } from "../client.ts";
import { compilers } from "../compilers.ts";
import { install } from "../install.ts";
import { type Site, serverModule, startNodes, tidbNeed } from "./servers.ts";

const testPackage = "github.com/pingcap/tidb/tests/realtikvtest/pessimistictest";
const tagPackage = "github.com/pingcap/tidb/pkg/util/intest";
const stepMsMax = 3_600_000;

const testsNeed: PreparedNeed = {
  command: "tidb-pessimistic-tests",
  version: tidbNeed.version,
  whyUnavailable: () => null,
  prepare: compileTests,
};

/** The reasons to leave out a test, each with what shows it in the test's source. */
const exclusions = {
  "need failpoints": /\bfailpoint\.[A-Z]/,
  "use TiDB's built-in store": /\btestkit\.CreateMockStore/,
  // The other tests open no port, and connect only to PD and to the stores that it names.
  "use the network": /\b(net|http)\.[A-Z]|MockTiDBStatusPort/,
} as const;

export async function pessimisticChecks(site: Site): Promise<Check[]> {
  await install([testsNeed]);
  const folder = (await go("list", "-f", "{{.Dir}}", testPackage)).trim();
  const names = chooseTests(await readFile(join(folder, "pessimistic_test.go"), "utf8"));
  const { pd } = await startNodes(1, site);
  assert.match(pd, /^127\.0\.0\.1:\d+$/);
  const check = async () => {
    const args = [
      ...["-test.v", `-test.run=^(${names.join("|")})$`, `-test.timeout=${stepMsMax}ms`],
      ...["-with-real-tikv", `-tikv-path=tikv://${pd}?disableGC=true`],
    ];
    const { code, stdout, stderr } = await tryRun(join(programFolder(testsNeed), "tests"), args, {
      directory: site.folder,
      environment: { TMPDIR: site.folder, log_level: "fatal" },
      timeoutMs: stepMsMax + 60_000,
    });
    const endedAs = (verdict: string) =>
      names.filter((name) => stdout.includes(`--- ${verdict}: ${name} (`));
    const [passed, skipped] = [endedAs("PASS"), endedAs("SKIP")];
    console.log(`     ${passed.length} of ${names.length} pass; TiDB skips: ${skipped.join(" ")}`);
    const output = `${stdout}${stderr}`.replace(/^(=== RUN|\s*--- PASS).*\n/gm, "").slice(-20_000);
    assert.ok(code === 0 && passed.length + skipped.length === names.length, output);
  };
  return [{ name: "passes TiDB's tests of pessimistic transactions", run: check }];
}

function chooseTests(source: string): string[] {
  let tests = source.split(/^(?=func )/m).filter((text) => text.startsWith("func Test"));
  for (const [reason, sign] of Object.entries(exclusions)) {
    const kept = tests.filter((text) => !sign.test(text));
    console.log(`     ${tests.length - kept.length} tests are left out: they ${reason}`);
    tests = kept;
  }
  assert.ok(tests.length > 0, "TiDB's source has no test to run");
  return tests.map((text) => text.slice("func ".length, text.indexOf("(")));
}

/**
 * The tests need the tag `intest`. The packages that it changes are compiled without optimisation,
 * which is faster, and the others come from the build of tidb-server.
 */
async function compileTests(folder: string): Promise<void> {
  const format = `{{range .Deps}}{{if eq . "${tagPackage}"}}{{$.ImportPath}}{{end}}{{end}}`;
  const listed = await go("list", "-tags=intest", "-test", "-deps", "-f", format, testPackage);
  const changed = listed.split("\n").filter((line) => line !== "");
  const flags = changed.map((line) => `-gcflags=${line.split(" ")[0]}=-N -l -dwarf=false`);
  const output = ["-ldflags=-s -w", "-o", join(folder, "tests")];
  await mkdir(folder);
  await go("test", "-c", "-vet=off", "-tags=intest", ...flags, ...output, testPackage);
}

function go(...args: string[]): Promise<string> {
  return run(compilers.Go.programs.find(isInstalled) ?? "go", args, {
    directory: serverModule,
    environment: { GOFLAGS: tidbNeed.goFlags ?? "" },
    timeoutMs: stepMsMax,
  });
}
