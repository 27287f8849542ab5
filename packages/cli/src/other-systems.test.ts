// The install script and the commands on a simulated macOS and Windows, against servers on Linux.

import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdir, readdir, readFile, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { main } from "./main.ts";
import { pushImage } from "./testing/admin-session.ts";
import { createDirectory, password, up } from "./testing/running-server.ts";
import { startScriptedServer } from "./testing/scripted-server.ts";
import { createTestTerminal } from "./testing/terminal.ts";

const packages = fileURLToPath(new URL("../../", import.meta.url));
const preload = join(packages, "cli/dist/testing/other-system.js");
const linuxAdvice = /apt-get|g\+\+|util-linux/;

async function simulate(context: TestContext, platform: "darwin" | "win32") {
  const home = await createDirectory(context);
  const attempts = join(home, "attempts");
  await writeFile(attempts, "");
  const env = {
    NODE_OPTIONS: `--require ${JSON.stringify(preload)}`,
    HOME: home,
    TMPDIR: home,
    TEMP: home,
    SAMPAN_ADVISORY_FEED: "off",
    SIMULATED_PLATFORM: platform,
    SIMULATED_ATTEMPTS: attempts,
  };
  /** Returns both outputs. */
  async function node(args: readonly string[], { code = 0, input = "" } = {}): Promise<string> {
    const child = spawn(process.execPath, args, { cwd: home, env });
    context.after(() => child.kill());
    child.stdin.end(input);
    const ended = once(child, "close");
    const said = (await Promise.all([text(child.stdout), text(child.stderr)])).join("");
    equal((await ended)[0], code, said);
    doesNotMatch(said, linuxAdvice);
    return said;
  }
  return {
    home,
    node,
    sampan: (line: string, options?: Parameters<typeof node>[1]) =>
      node([join(packages, "cli/bin/sampan.cjs"), ...line.split(" ")], options),
    attempts: async () => (await readFile(attempts, "utf8")).split("\n").filter(Boolean),
  };
}

/** Returns the address of PD. */
async function startStore(context: TestContext): Promise<string> {
  const stopped = async () => {
    terminal.stop();
    await ended;
  };
  context.after(stopped);
  const environment = {
    SAMPAN_DATA: join(await createDirectory(context), "data"),
    SAMPAN_PD_LISTEN: "127.0.0.1:0",
    SAMPAN_STORE_LISTEN: "127.0.0.1:0",
    SAMPAN_STATUS_LISTEN: "off",
    SAMPAN_DRAIN_TIMEOUT: "0s",
  };
  const terminal = createTestTerminal({ environment });
  const ended = main(["kv", "up"], terminal);
  await Promise.race([terminal.printed("Stop with Ctrl-C"), ended]);
  return /placement driver +(\S+)/.exec(terminal.output())?.[1] ?? "";
}

const clientProgram = (pd: string): string => `
  const { createNodeEnv } = await import("${import.meta.resolve("@sampan/env/node")}");
  const { createGrpcTransport, openClient } = await import("${import.meta.resolve("@sampan/kv/client")}");
  const env = createNodeEnv({ service: "shop", log: { level: "error", format: "json" } });
  const client = await openClient(env, { transport: createGrpcTransport() }, { endpoints: ["${pd}"] });
  console.log(String(await client.raw.get("tea")));
  await client.close();`;

test("the install script says nothing and compiles nothing on macOS and Windows", async (context) => {
  for (const platform of ["darwin", "win32"] as const) {
    const { home, node, attempts } = await simulate(context, platform);
    await cp(join(packages, "cli/bin"), join(home, "packages/cli/bin"), { recursive: true });
    await mkdir(join(home, "dist/node_modules"), { recursive: true });
    await symlink(packages, join(home, "dist/node_modules/@sampan"));
    equal(await node(["packages/cli/bin/postinstall.mjs"]), "");
    deepEqual(await attempts(), []);
  }
});

test("the client commands and the store's client need no addon or other program", async (context) => {
  const { url, terminal } = await up(context, await createDirectory(context), {
    SAMPAN_ADMIN_PASSWORD: password,
    SAMPAN_SUPERNODE_LISTEN: "127.0.0.1:0",
  });
  await pushImage(url, "library/app", "1");
  const { host } = new URL(url);
  const pd = await startStore(context);
  const origin = await startScriptedServer(context, () => ({ status: 200, body: "content" }));

  const windows = await simulate(context, "win32");
  const systems = { darwin: await simulate(context, "darwin"), win32: windows };
  for (const [platform, { home, node, sampan, attempts }] of Object.entries(systems)) {
    await sampan(`login ${url} --user admin --password-stdin`, { input: password });
    const input = `projects:\n  - name: ${platform}\n`;
    match(await sampan("apply -f -", { input }), /applied 1 change/);
    const copied = await sampan(`artifact copy ${host}/library/app:1 ${host}/${platform}/app`);
    match(copied, /^copied /m);
    await sampan(`get ${origin.url}/file --agent off`);
    equal(await readFile(join(home, "file"), "utf8"), "content");
    await sampan(`kv put tea ${platform} --pd ${pd}`);
    equal(await node(["--input-type=module", "--eval", clientProgram(pd)]), `${platform}\n`);
    deepEqual(await attempts(), []);
  }

  // These sync directories, and the name would be a path on Windows.
  const { home, sampan } = windows;
  await sampan("backup create backups");
  const [, supernode, token] = /agent join (\S+) --token (\S+)/.exec(terminal.output()) ?? [];
  const peer = `--agent off --supernode ${supernode} --token ${token}`;
  match(await sampan(`get ${origin.url}/other ${peer}`), /temporary peer/);
  deepEqual(
    (await readdir(home)).filter((name) => name.includes("dfget")),
    [],
  );
  const refused = await sampan(`get ${origin.url}/a%5C..%5C..%5Cfile --agent off`, { code: 2 });
  match(refused, /does not end with a file name/);
});

test("a command that needs Linux says where to run it", async (context) => {
  const { node, sampan } = await simulate(context, "win32");
  const advice = /needs Linux\. Run the same command in WSL.*docker compose up/s;
  const ports = "--listen 127.0.0.1:0 --admin-listen off --supernode-listen 127.0.0.1:0";
  match(await sampan(`up --data data ${ports}`, { code: 1 }), advice);
  match(await node([join(packages, "../tools/bootstrap.mjs"), "start"], { code: 1 }), advice);
  match(
    await sampan("agent setup containerd", { code: 1 }),
    /needs Linux.*sudo sampan agent setup/,
  );
});
