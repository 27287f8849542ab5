// Command lines of release 0.1.0 with input that has no effect. They succeed with a warning, and do
// no more than they did in that release.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { formatAddress } from "@sampan/server/config";
import { main } from "sampan";
import { assertContains } from "./contains.ts";
import { createClient, pushImage } from "./registry-client.ts";
import { createQuietEnv, createSandbox, kvRole, registryRole } from "./sandbox.ts";
import { createRecordingTerminal, sampan } from "./terminal.ts";

type Environment = Readonly<Record<string, string>>;

const password = "Admin-pass-12345";

/** Returns the standard output. */
async function runWithWarning(
  line: string,
  warning: RegExp,
  environment: Environment,
): Promise<string> {
  const terminal = { ...createRecordingTerminal(environment), readInput: async () => password };
  const code = await main(line.split(" "), terminal);
  const errors = terminal.stderr.join("");
  assert.equal(code, 0, `${line}: ${errors}`);
  const warnings = errors.split("\n").filter((text) => text.startsWith("warning: "));
  assert.equal(warnings.filter((text) => warning.test(text)).length, 1, `${line}: ${errors}`);
  return terminal.stdout.join("");
}

test("the admin commands of release 0.1.0 warn about ignored input", async (context) => {
  const sandbox = await createSandbox(context);
  const flags = { supernodeListen: "off", adminPassword: password };
  const role = registryRole(createQuietEnv(), join(sandbox.directory, "data"), flags);
  const host = formatAddress((await sandbox.start(role)).listen);
  const url = `http://${host}`;
  const environment = { HOME: sandbox.directory, SAMPAN_URL: url, SAMPAN_PASSWORD: password };
  const run = (line: string, warning: RegExp) => runWithWarning(line, warning, environment);
  const show = async (line: string) =>
    JSON.parse(await sampan([...line.split(" "), "--json"], environment));

  await context.test("--json wins over --quiet", async () => {
    const projects = await run("project list --json --quiet", /--quiet has no effect with --json/);
    assertContains(JSON.parse(projects), [{ name: "library" }], "projects");
  });

  await context.test("the last of two values counts", async () => {
    await run("label create a --description x --description y", /only one value; "x" is ignored/);
    await run("label update a", /nothing to update/);
    assertContains(await show("label list"), [{ name: "a", description: "y" }], "labels");
  });

  await context.test("adding an immutability rule again leaves one rule", async () => {
    await show("tag immutable add library --tags stable");
    await run("tag immutable add library --tags stable", /already has this rule/);
    assert.equal((await show("tag immutable list library")).length, 1);
  });

  await context.test("options without a schedule do not change or start one", async () => {
    await show("gc schedule weekly");
    await run("gc schedule --delete-untagged", /no effect unless you set a schedule/);
    assertContains(
      JSON.parse((await show("gc schedule")).job_parameters),
      { delete_untagged: false },
      "gc",
    );
    await run("gc schedule never --delete-untagged", /no effect unless you set a schedule/);
    await run("audit purge schedule --keep 30", /no effect unless you set a schedule/);
    for (const noun of ["gc", "audit purge"]) {
      assert.match(await sampan([...noun.split(" "), "schedule"], environment), /starts +never/);
      assert.deepEqual(await show(`${noun} history`), []);
    }
  });

  await context.test("an unknown event type and an empty range match no entry", async () => {
    await run("audit purge schedule daily --events create", /"create" is not an event type/);
    const parameters = JSON.parse((await show("audit purge schedule")).job_parameters);
    assert.equal(parameters.include_event_types, "create");
    assert.equal(await run("audit list --since 1h --until 2h -q", /no entry can match/), "");
  });

  await context.test("a robot gets no permission from an ignored part", async () => {
    await run("robot create a --allow-system user:list --allow tag:list", /without --project/);
    const system = [{ kind: "system", access: [{ resource: "user", action: "list" }] }];
    assertContains((await show("robot show a")).permissions, system, "a");
    await run(
      "robot create b --project library --allow repository:pull:push",
      /":push" .* ignored/,
    );
    const pull = [{ access: [{ resource: "repository", action: "pull" }] }];
    assertContains((await show("robot show library+b")).permissions, pull, "b");
  });

  await context.test("registry endpoints are saved", async () => {
    await run(`registry create self ${url} --login-password-stdin`, /no effect without --login/);
    await run("registry update self", /nothing to update/);
    await run("registry update self --no-login --login-password-stdin", /with --no-login/);
    assertContains(await show("registry list"), [{ name: "self", url }], "registries");
  });

  await context.test("a login and a copy succeed", async () => {
    await run("login -u admin --user other --password-stdin", /--user has no effect/);
    const send = createClient(url);
    await pushImage(send, "library/a", "v1");
    const pem = join(sandbox.directory, "ca.pem");
    await writeFile(pem, "-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----\n");
    const copy = `artifact copy ${host}/library/a:v1 ${host}/library/b:v1 --src-plain-http --dst-plain-http`;
    await run(`${copy} --src-insecure`, /--src-insecure has no effect/);
    await run(`${copy} --dst-insecure`, /--dst-insecure has no effect/);
    await run(`${copy} --ca-file ${pem}`, /--ca-file has no effect/);
    assert.equal((await send("GET", "/v2/library/b/manifests/v1")).status, 200);
  });

  await context.test("audit list --follow runs until it is stopped", async () => {
    const terminal = {
      ...createRecordingTerminal(environment),
      stopSignal: () => AbortSignal.abort(),
    };
    assert.equal(
      await main(["audit", "list", "--follow", "--since", "2h", "--limit", "5"], terminal),
      0,
    );
    const warnings = ["--since", "--limit"].map(
      (flag) => `warning: ${flag} has no effect with --follow\n`,
    );
    assert.deepEqual(terminal.stderr, warnings);
  });
});

test("kv cluster status warns once about --keyspace", async (context) => {
  const sandbox = await createSandbox(context);
  const { pd } = await sandbox.start(kvRole(join(sandbox.directory, "data"), {}));
  const line = `kv cluster status --json --pd ${pd} --keyspace DEFAULT`;
  const status = JSON.parse(await runWithWarning(line, /--keyspace has no effect/, {}));
  assertContains(status, { stores: [{ id: 1 }] }, "status");
});
