// Which changes of a machine or of the settings give a store another deployment.

import { equal } from "node:assert/strict";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { isAt, type StoreLocation } from "@sampan/registry/meta";
import { locateStore } from "./fingerprints.ts";
import type { Records } from "./records.ts";
import { createWorld } from "./testing/claim-world.ts";

type Files = Readonly<Record<string, string>>;

interface Start {
  readonly name?: string;
  readonly database?: string;
}

function card(name: string, address: string, assignType = "0"): Files {
  const files = { device: `-> sys/devices/pci0/${name}`, address, addr_assign_type: assignType };
  const entries = Object.entries(files).map(([file, text]) => [
    `sys/class/net/${name}/${file}`,
    text,
  ]);
  return Object.fromEntries(entries);
}

function usbCard(address: string): Files {
  return { ...card("enx0", address), "sys/class/net/enx0/device": "-> sys/devices/pci0/usb2/2-1" };
}

/** Returns true if a start at `now` finds the store where the start at `before` has left it. */
function stays(before: StoreLocation, now: StoreLocation): boolean {
  const { fingerprint, store, deployment } = before;
  return isAt({ fingerprint, stores: [store], deployments: deployment }, now);
}

const original = { "etc/machine-id": "1111", ...card("eth0", "52:54:00:00:00:01") };
const clone = { ...original, ...card("eth0", "52:54:00:00:00:02") };

/** Returns a function that locates a data directory on a machine with these files. `->` marks a link. */
async function createMachines(t: TestContext) {
  const world = await createWorld(t);
  const { directory } = await world.openDirectory("data");
  // The tests themselves may run in a pod.
  t.mock.property(process, "env", { ...process.env, KUBERNETES_SERVICE_HOST: undefined });
  return async (files: Files, { name, database }: Start = {}): Promise<StoreLocation> => {
    const root = world.path(world.env.random.uuid());
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(root, path)), { recursive: true });
      if (text.startsWith("-> ")) {
        const target = join(root, text.slice(3));
        await mkdir(target, { recursive: true });
        await symlink(target, join(root, path));
      } else {
        await writeFile(join(root, path), `${text}\n`);
      }
    }
    const shared = { sharedBy: "postgres", database: { address: database } } as Records;
    const records = database === undefined ? { sharedBy: null } : shared;
    const config = { deploymentName: name ?? null };
    return await locateStore({ ...records, directory }, config, root);
  };
}

test("a cloned machine is another deployment, and a rebooted one is not", async (t) => {
  const on = await createMachines(t);
  const before = await on(original);
  equal(stays(before, await on(clone)), false);
  equal(stays(before, await on({ ...original, "etc/machine-id": "2222" })), false);
  equal(stays(before, await on({ "etc/machine-id": "2222" })), false);
  const bridge = {
    "sys/class/net/br0/address": "02:42",
    "sys/class/net/br0/addr_assign_type": "0",
  };
  equal(stays(before, await on({ ...original, ...bridge, ...card("wlan0", "aa:bb", "3") })), true);
  equal(stays(await on({ ...original, ...bridge }), await on({ ...clone, ...bridge })), false);
  equal(stays(before, await on({ ...original, ...card("eth1", "52:54:00:00:00:03") })), true);
});

test("a laptop stays itself with any dock, and with or without random addresses", async (t) => {
  const on = await createMachines(t);
  const laptop = { "etc/machine-id": "1111", ...card("wlan0", "aa:01", "3") };
  const thunderbolt = {
    ...card("eth0", "bb:03"),
    "sys/class/net/eth0/device/removable": "removable",
  };
  const changes = [{}, card("wlan0", "aa:02"), usbCard("bb:01"), usbCard("bb:02"), thunderbolt];
  const starts = await Promise.all(changes.map((change) => on({ ...laptop, ...change })));
  for (const [from, before] of starts.entries()) {
    for (const [to, now] of starts.entries()) equal(stays(before, now), true, `${from} to ${to}`);
  }
});

test("the host of a container or a pod does not count", async (t) => {
  const on = await createMachines(t);
  for (const mark of [".dockerenv", "run/.containerenv", "run/WSL"]) {
    equal(stays(await on({ ...original, [mark]: "" }), await on({ ...clone, [mark]: "" })), true);
  }
  process.env["KUBERNETES_SERVICE_HOST"] = "kubernetes.test";
  equal(stays(await on(original), await on(clone)), true);
});

test("the machine counts for a database only if that runs on it", async (t) => {
  const on = await createMachines(t);
  for (const host of ["localhost", "127.0.0.1", "[::1]", "%2Frun%2Fpostgresql"]) {
    const database = `postgres://${host}:5432/sampan`;
    equal(stays(await on(original, { database }), await on(clone, { database })), false);
  }
  const database = "postgres://db.test:5432/sampan";
  equal(stays(await on(original, { database }), await on(clone, { database })), true);
});

test("a name replaces the machine, for every kind of store", async (t) => {
  const on = await createMachines(t);
  for (const store of [{}, { database: "postgres://db.test:5432/sampan" }]) {
    const before = await on(original, { ...store, name: "eu" });
    equal(stays(before, await on(clone, { ...store, name: "eu" })), true);
    equal(stays(before, await on(original, { ...store, name: "staging" })), false);
  }
});

test("a first name is no move only on the machine where the store last ran", async (t) => {
  const on = await createMachines(t);
  equal(stays(await on(original), await on(original, { name: "eu" })), true);
  equal(stays(await on(original), await on(clone, { name: "staging" })), false);
  const container = { ...original, ".dockerenv": "" };
  equal(stays(await on(container), await on(container, { name: "staging" })), false);
});
