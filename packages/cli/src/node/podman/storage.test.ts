// Enabling partial pulls never changes where and how podman stores its images.

import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { parse } from "smol-toml";
import { main } from "../../main.ts";
import { createDirectory } from "../../testing/running-server.ts";
import { createTestTerminal } from "../../testing/terminal.ts";
import { writeManagedFile } from "../config-files/managed-file.ts";
import { checkPartialPulls, planPartialPulls } from "./storage.ts";

const system = "etc/containers/storage.conf";
const packaged = "usr/share/containers/storage.conf";
const own = "home/.config/containers/storage.conf";
const distribution = `# From the package.
[storage]
driver = "overlay"
runroot = "/run/c"
graphroot = "/srv/c"
rootless_storage_path = "/big/$USER"
[storage.options]
pull_options = {enable_partial_images = "false", use_hard_links = "true"}
`;

async function createHost(context: TestContext, files: Readonly<Record<string, string>>) {
  const root = await createDirectory(context);
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, name)), { recursive: true });
    await writeFile(join(root, name), text);
  }
  const environment = { HOME: join(root, "home") };
  const read = (name: string) => readFile(join(root, name), "utf8");
  const enable = async (isRootless: boolean): Promise<void> => {
    const request = { environment, isRootless, root };
    await writeManagedFile(await planPartialPulls(request));
    equal(await checkPartialPulls(request), null);
  };
  return { root, environment, read, enable };
}

const storageOf = (text: string): unknown => JSON.parse(JSON.stringify(parse(text)["storage"]));

test("root's new file repeats the package's, or else the defaults", async (context) => {
  const host = await createHost(context, { [packaged]: distribution });
  await host.enable(false);
  const enabled = distribution.replace('"false"', '"true"').trimEnd();
  equal(await host.read(system), `${enabled} # set by sampan; was "false"\n`);

  const bare = await createHost(context, {});
  await bare.enable(false);
  deepEqual(storageOf(await bare.read(system)), {
    driver: "overlay",
    runroot: "/run/containers/storage",
    graphroot: "/var/lib/containers/storage",
    options: { pull_options: { enable_partial_images: "true" } },
  });
});

test("a user's new file has only what that user inherited", async (context) => {
  const host = await createHost(context, { [system]: distribution });
  await host.enable(true);
  deepEqual(storageOf(await host.read(own)), {
    driver: "overlay",
    rootless_storage_path: "/big/$USER",
    options: { pull_options: { enable_partial_images: "true", use_hard_links: "true" } },
  });
  equal(await host.read(system), distribution);
});

test("storage with another driver is refused", async (context) => {
  const host = await createHost(context, {
    "home/.local/share/containers/storage/vfs-images/images.json": "",
    [system]: 'storage.driver = "zfs"',
  });
  await rejects(host.enable(true), /need the storage driver overlay, but podman uses vfs/);
  await rejects(host.enable(false), /podman uses zfs/);
});

test("only --partial-pulls changes storage.conf, and --undo restores it", async (context) => {
  const { root, environment, read } = await createHost(context, { [own]: distribution });
  const setup = async (...words: string[]): Promise<string> => {
    const variables = { ...environment, CONTAINERS_STORAGE_CONF: join(root, own) };
    const terminal = createTestTerminal({ environment: variables, root });
    equal(await main(["agent", "setup", "podman", "--user", ...words], terminal), 0);
    return terminal.output();
  };
  await setup();
  await setup("--partial-pulls", "--dry-run");
  equal(await read(own), distribution);
  match(await setup("--partial-pulls"), /^wrote .*storage\.conf$/m);
  match(await setup("--partial-pulls"), /^already up to date: .*storage\.conf$/m);
  match(await setup("--undo"), /^restored .*storage\.conf$/m);
  equal(await read(own), distribution);
});
