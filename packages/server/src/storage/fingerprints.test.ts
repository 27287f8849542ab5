// Which changes of a machine or of the settings give a store another deployment.

import { equal } from "node:assert/strict";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { isAt, isBackAt, locationOf, placeOf, type StoreLocation } from "@sampan/registry/meta";
import type { Config } from "../config/config.ts";
import { locateStore } from "./fingerprints.ts";
import type { Records } from "./records.ts";
import { createWorld } from "./testing/claim-world.ts";

type Files = Readonly<Record<string, string>>;

interface Start {
  readonly name?: string;
  readonly database?: string;
  readonly url?: string;
  readonly bucket?: string;
  readonly endpoint?: string;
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
  const place = placeOf(before, { host: "before", urls: [], externalUrl: null });
  return isAt(locationOf(before.fingerprint, [place]), now);
}

const original = { "etc/machine-id": "1111", ...card("eth0", "52:54:00:00:00:01") };
const clone = { ...original, ...card("eth0", "52:54:00:00:00:02") };

/** Returns a function that locates a data directory on a machine with these files. `->` marks a link. */
async function createMachines(t: TestContext) {
  const world = await createWorld(t);
  const { directory } = await world.openDirectory("data");
  // The tests themselves may run in a pod.
  t.mock.property(process, "env", { ...process.env, KUBERNETES_SERVICE_HOST: undefined });
  return async (
    files: Files,
    { name, database, url, bucket, endpoint }: Start = {},
  ): Promise<StoreLocation> => {
    const root = world.path(world.env.random.uuid());
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(root, path)), { recursive: true });
      if (text.startsWith("-> ")) {
        const target = join(root, text.slice(3));
        await mkdir(target, { recursive: true });
        await symlink(target, join(root, path));
      } else {
        await writeFile(join(root, path), `${text.replaceAll("DATA", directory.path)}\n`);
      }
    }
    const shared = { sharedBy: "postgres", database: { address: database } } as Records;
    const records = database === undefined ? { sharedBy: null } : shared;
    const blobs = (bucket === undefined ? null : { bucket, prefix: "" }) as Config["blobs"];
    const config = {
      deploymentName: name ?? null,
      externalUrl: url ?? null,
      blobs,
      s3Endpoint: endpoint ?? null,
      azureAccount: null,
    };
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

/** The files of a container whose data directory is a mount with these fields, on a partition of a disk. */
function container(mount: string, serial = "vol-1", type = "ext4 /dev/sda1"): Files {
  return {
    ".dockerenv": "",
    "proc/self/mountinfo": `1 0 0:50 / / rw - overlay overlay rw\n2 1 ${mount} DATA rw shared:1 - ${type} rw`,
    "sys/devices/sda/device/wwid": serial,
    "sys/devices/sda/sda1/partition": "1",
    "sys/devices/dm-0/slaves/sda1": "-> sys/devices/sda/sda1",
    "sys/dev/block/8:1": "-> sys/devices/sda/sda1",
    "sys/dev/block/8:17": "-> sys/devices/sda/sda1",
    "sys/dev/block/253:0": "-> sys/devices/dm-0",
  };
}

const remote = { database: "postgres://db:5432/sampan" };

test("a container is known by its volume, with an embedded or a remote store", async (t) => {
  const on = await createMachines(t);
  for (const store of [{}, remote]) {
    const before = await on(container("8:1 /volumes/a\\040b/_data"), store);
    const staysIn = async (files: Files) => stays(before, await on(files, store));
    equal(await staysIn(container("8:17 /volumes/a\\040b/_data", "vol-1", "ext4 /dev/sdb1")), true);
    equal(await staysIn(container("253:0 /volumes/a\\040b/_data")), true);
    equal(await staysIn(container("8:1 /volumes/staging/_data")), false);
    equal(await staysIn(container("8:1 /volumes/a\\040b/_data", "vol-2")), false);
    equal(await staysIn(container("253:0 /volumes/a\\040b/_data", "vol-2")), false);
  }
  const named = { name: "eu" };
  const moved = await on(container("8:1 /other", "vol-2"), named);
  equal(stays(await on(container("8:1 /data"), named), moved), true);
});

test("a container's volume on btrfs is known by its disk", async (t) => {
  const on = await createMachines(t);
  const link = { "sys/class/block/sda1": "-> sys/devices/sda/sda1" };
  const btrfs = (serial: string) =>
    on({ ...container("0:31 /a", serial, "btrfs /dev/sda1"), ...link });
  equal(stays(await btrfs("vol-1"), await btrfs("vol-1")), true);
  equal(stays(await btrfs("vol-1"), await btrfs("vol-2")), false);
});

test("a network volume is known by its export, under any name of its server", async (t) => {
  const on = await createMachines(t);
  const nfs = (root: string, source: string) => on(container(`0:60 ${root}`, "", `nfs4 ${source}`));
  const before = await nfs("/", "files.test:/export/production");
  equal(stays(before, await nfs("/production", "[fd00::1]:/export")), true);
  equal(stays(before, await nfs("/", "files.test:/export/staging")), false);
});

test("a pod is known by its cluster and namespace, and not by its disk", async (t) => {
  const on = await createMachines(t);
  process.env["KUBERNETES_SERVICE_HOST"] = "kubernetes.test";
  const pem = (...names: string[]) =>
    names
      .map((name) => `-----BEGIN CERTIFICATE-----\n${name}\n-----END CERTIFICATE-----`)
      .join("\n");
  const chart = (...names: string[]) =>
    on({ "etc/sampan/cluster/ca.crt": pem(...names) }, { name: "sampan/sampan" });
  equal(stays(await chart("old"), await chart("other")), false);
  equal(stays(await chart("old"), await chart("new", "old")), true);
  equal(stays(await chart("new", "old"), await chart("new")), true);
  const account = "var/run/secrets/kubernetes.io/serviceaccount";
  const pod = (ca: string, namespace: string, serial: string) =>
    on({
      ...container("8:1 /", serial),
      [`${account}/ca.crt`]: pem(ca),
      [`${account}/namespace`]: namespace,
    });
  const before = await pod("old", "production", "node-1");
  equal(stays(before, await pod("old", "production", "node-2")), true);
  equal(stays(before, await pod("old", "staging", "node-1")), false);
  equal(stays(before, await pod("other", "production", "node-1")), false);
});

test("a clone of a remote store is known by its bucket", async (t) => {
  const on = await createMachines(t);
  const before = await on(original, { ...remote, bucket: "images" });
  equal(stays(before, await on(clone, { ...remote, bucket: "images" })), true);
  equal(stays(before, await on(clone, { ...remote, bucket: "staging" })), false);
  const at = (endpoint: string) => on(original, { ...remote, bucket: "images", endpoint });
  equal(stays(await at("http://s3.test:9000"), await at("https://s3.test")), true);
  equal(stays(await at("https://s3.test"), await at("https://staging.test")), false);
});

test("another public host is a move, but exposing a registry is not", async (t) => {
  const on = await createMachines(t);
  for (const [from, to, expected] of [
    ["https://registry.test", "https://staging.test", false],
    ["http://sampan.production.svc", "http://sampan.staging.svc", false],
    ["http://192.0.2.1:8080", "http://192.0.2.2:8080", false],
    ["https://registry.test", "http://192.0.2.2:8080", false],
    ["https://registry.test", "http://sampan.staging.svc", false],
    ["http://registry.test:8080", "https://Registry.test", true],
    ["http://sampan.production.svc", "https://registry.test", true],
    ["http://192.0.2.1:8080", "https://registry.test", true],
    ["http://localhost:8080", "https://registry.test", true],
    [undefined, "https://registry.test", true],
  ] as const) {
    const before = await on(original, from === undefined ? {} : { url: from });
    equal(stays(before, await on(original, { url: to })), expected, `${from} to ${to}`);
  }
});

test("a copy does not release itself by leaving out the mark that showed it", async (t) => {
  const on = await createMachines(t);
  const before = await on(original, { url: "https://registry.test" });
  const place = placeOf(before, { host: "before", urls: [], externalUrl: null });
  const from = locationOf(before.fingerprint, [place]);
  equal(isBackAt(from, before), true);
  equal(isBackAt(from, await on(original)), false);
  equal(isBackAt(from, await on(original, { url: "http://192.0.2.1" })), false);
});

test("a store of 0.6.0 is known by its host name and its public host", async (t) => {
  const on = await createMachines(t);
  const url = "https://registry.test";
  const isUpgrade = ({ host = hostname(), externalUrl = url }, now: StoreLocation) =>
    isAt(locationOf(now.fingerprint, [{ host, store: now.store, urls: [], externalUrl }]), now);
  const [machine, inContainer] = [
    await on(original, { url }),
    await on(container("8:1 /"), { url }),
  ];
  equal(isUpgrade({}, machine), true);
  equal(isUpgrade({ host: "another-machine" }, machine), false);
  equal(isUpgrade({ host: "another-container" }, inContainer), true);
  equal(isUpgrade({ externalUrl: "https://production.test" }, inContainer), false);
});
