// `agent setup podman` never hides a rule of another configuration file.

import { deepEqual, equal, match } from "node:assert/strict";
import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { main } from "../../main.ts";
import { createDirectory } from "../../testing/running-server.ts";
import { createTestTerminal } from "../../testing/terminal.ts";
import { readTables } from "./registries-conf.ts";
import { podman } from "./setup.ts";

const registry = "r.example:5000";
const wildcardBlock = '[[registry]]\nprefix = "*.example"\nblocked = true\n';

async function createHost(context: TestContext) {
  const environment = { HOME: await createDirectory(context) };
  const folder = join(environment.HOME, ".config", "containers");
  await mkdir(join(folder, "registries.conf.d"), { recursive: true });
  const write = (name: string, text: string) => writeFile(join(folder, name), text);
  await write("registries.conf", "");
  await write("policy.json", "{}");
  const request = { mirror: "127.0.0.1:4001", config: null, user: true };
  return {
    folder,
    write,
    dropIn: join(folder, "registries.conf.d", "50-sampan.conf"),
    prefixes: async () =>
      (await readTables([join(folder, "registries.conf.d", "50-sampan.conf")])).map(
        ({ prefix }) => prefix,
      ),
    check: (registries = [registry]) =>
      podman.checkMirror({ ...request, registries, environment, root: environment.HOME }),
    setup: async (...more: string[]) => {
      const terminal = createTestTerminal({ environment });
      const words = ["agent", "setup", "podman", "--user", "--registry", registry, ...more];
      const code = await main(words, terminal);
      return { code, text: terminal.output() + terminal.errors() };
    },
  };
}

test("a registry is skipped, with the reason, if another rule applies to it", async (context) => {
  const conf = "registries.conf";
  const table = `[[registry]]\nprefix = "${registry}"\n`;
  const signed = { transports: { docker: { [`${registry}/team`]: [{ type: "signedBy" }] } } };
  const cases = [
    [conf, wildcardBlock, /blocks \*\.example/],
    ["registries.conf.d/99-z.conf", wildcardBlock, /99-z\.conf blocks/],
    [conf, "\ufeffregistry = [{ Location = 'r.example/', Blocked = true }]", /blocks r\.example/],
    [conf, `[registries.block]\nregistries = [\n"${registry}",\n]`, /blocks r\.example:5000/],
    [conf, `[registries.insecure]\nregistries = ["${registry}"]`, /version 1 format/],
    [conf, `${table}location = "m.example/hub"`, /to m\.example\/hub, which the agent would/],
    [conf, `${table}[[registry.mirror]]\nlocation = "m.example"`, /to m\.example, which/],
    [conf, '[[registry]]\nprefix = "*.example"\ninsecure = true', /5000"\n {2}insecure = true/],
    [conf, "[[registry]\n", /registries\.conf: it is not valid TOML \(line 1/],
    [conf, `${table}blocked = "yes"`, /blocked must be true or false/],
    ["policy.json", JSON.stringify(signed), /policy\.json requires signatures/],
  ] as const;
  for (const [name, content, reason] of cases) {
    const { dropIn, setup, write } = await createHost(context);
    await write(name, content);
    const { code, text } = await setup();
    match(text, reason);
    deepEqual([code, existsSync(dropIn)], [1, false]);
  }
});

test("rules that the drop-in does not hide are no obstacle", async (context) => {
  for (const content of [
    `[[registry]]\nlocation = "${registry}/team"\nblocked = true`,
    '[[registry]]\nprefix = "*.r.example"\nblocked = true',
    '[registries.search]\nregistries = ["docker.io"]',
  ]) {
    const { check, setup, write } = await createHost(context);
    await write("registries.conf", content);
    equal((await setup()).code, 0);
    equal(await check(), null);
  }
});

test("a drop-in that hides a block is reported, and the next run repairs it", async (context) => {
  const { check, dropIn, setup, write } = await createHost(context);
  await setup();
  await write("registries.conf", wildcardBlock);
  match((await check()) ?? "", /50-sampan\.conf overrides the table for \*\.example in /);
  match((await setup()).text, /No registry uses the agent/);
  equal((await readFile(dropIn, "utf8")).includes(registry), false);
});

test("--config names the main file, which must exist", async (context) => {
  const { folder, setup, write } = await createHost(context);
  const config = ["--config", join(folder, "my.conf")];
  match((await setup(...config)).text, /my\.conf: it does not exist/);
  await write("my.conf", wildcardBlock);
  match((await setup(...config)).text, /my\.conf blocks \*\.example/);
});

test("a host is mirrored only once each of its used ports has a table", async (context) => {
  const { check, folder, prefixes, setup, write } = await createHost(context);
  await mkdir(join(folder, "certs.d", "r.example:7001"), { recursive: true });
  const { text } = await setup("--registry", "r.example");
  match(text, /Skipped r\.example: .* from r\.example:7001 fail/);
  deepEqual(await prefixes(), [registry]);

  const advice = /\[\[registry\]\]\n.*:7001"/.exec(text)?.[0];
  await write("registries.conf", `# location = "r.example:7002"\n${advice}`);
  await setup("--registry", "r.example");
  // Any further table would override a later block of its port.
  deepEqual(await prefixes(), [registry, "r.example"]);
  equal(await check(), null);
});

test("a port that comes into use later is reported, and its host stays mirrored", async (context) => {
  const { check, prefixes, setup, write } = await createHost(context);
  equal((await setup()).text.includes("Warning"), false);
  const { text } = await setup("--registry", "r.example");
  match(text, /Warning: .* other port of r\.example\.\n.*rewriting reference/);
  match((await check(["r.example:7004"])) ?? "", /fail; run setup with --registry r\.example:7004/);
  await write("auth.json", '{"auths":{"r.example:7002":{},"other.example:7003":{}}}');
  match((await check()) ?? "", /makes pulls from r\.example:7002 fail/);
  match((await setup()).text, /Kept r\.example: .* from r\.example:7002 fail/);
  await setup("--registry", "r.example:7002");
  deepEqual(await prefixes(), [registry, "r.example", "r.example:7002"]);
  equal(await check(), null);
});
