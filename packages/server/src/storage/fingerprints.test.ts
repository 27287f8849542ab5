// Which changes of a machine or of the settings give a store another deployment.

import { deepEqual, equal, notDeepEqual } from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { locateStore } from "./fingerprints.ts";
import type { Records } from "./records.ts";
import { createWorld } from "./testing/claim-world.ts";

type Files = Readonly<Record<string, string>>;

interface Start {
  readonly name?: string;
  readonly database?: string;
}

function card(name: string, address: string, assignType = "0"): Files {
  const files = { device: "", address, addr_assign_type: assignType };
  const entries = Object.entries(files).map(([file, text]) => [
    `sys/class/net/${name}/${file}`,
    text,
  ]);
  return Object.fromEntries(entries);
}

const original = { "etc/machine-id": "1111", ...card("eth0", "52:54:00:00:00:01") };
const clone = { ...original, ...card("eth0", "52:54:00:00:00:02") };

/** Returns a function that finds the deployment of one data directory on a machine with the given files. */
async function createMachines(t: TestContext) {
  const world = await createWorld(t);
  const { directory } = await world.openDirectory("data");
  // The tests themselves may run in a pod.
  t.mock.property(process, "env", { ...process.env, KUBERNETES_SERVICE_HOST: undefined });
  return async (files: Files, { name, database }: Start = {}): Promise<readonly string[]> => {
    const root = world.path(world.env.random.uuid());
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(root, path)), { recursive: true });
      await writeFile(join(root, path), `${text}\n`);
    }
    const shared = { sharedBy: "postgres", database: { address: database } } as Records;
    const records = database === undefined ? { sharedBy: null } : shared;
    const config = { deploymentName: name ?? null };
    return (await locateStore({ ...records, directory }, config, root)).deployment;
  };
}

test("a cloned machine is another deployment, and a rebooted one is not", async (t) => {
  const on = await createMachines(t);
  const ids = await on(original);
  notDeepEqual(await on(clone), ids);
  notDeepEqual(await on({ ...original, "etc/machine-id": "2222" }), ids);
  deepEqual(await on(card("ens3", "52:54:00:00:00:01")), [""], "it has no machine ID");
  const bridge = {
    "sys/class/net/br0/address": "02:42",
    "sys/class/net/br0/addr_assign_type": "0",
  };
  deepEqual(await on({ ...original, ...bridge, ...card("wlan0", "aa:bb", "3") }), ids);
  const withSecondCard = await on({ ...original, ...card("eth1", "52:54:00:00:00:03") });
  equal(withSecondCard.filter((id) => ids.includes(id)).length, 1);
});

test("the host of a container or a pod does not count", async (t) => {
  const on = await createMachines(t);
  for (const mark of [".dockerenv", "run/.containerenv", "run/WSL"]) {
    deepEqual(await on({ ...clone, [mark]: "" }), await on({ ...original, [mark]: "" }));
  }
  process.env["KUBERNETES_SERVICE_HOST"] = "kubernetes.test";
  deepEqual(await on(clone), await on(original));
});

test("the machine counts for a database only if that runs on it", async (t) => {
  const on = await createMachines(t);
  for (const host of ["localhost", "127.0.0.1", "[::1]", "%2Frun%2Fpostgresql"]) {
    const database = `postgres://${host}:5432/sampan`;
    notDeepEqual(await on(clone, { database }), await on(original, { database }));
  }
  const database = "postgres://db.test:5432/sampan";
  deepEqual(await on(clone, { database }), await on(original, { database }));
});

test("a name replaces the machine, for every kind of store", async (t) => {
  const on = await createMachines(t);
  deepEqual(await on(clone, { name: "eu" }), ["eu"]);
  deepEqual(await on(clone, { name: "eu", database: "postgres://db.test:5432/sampan" }), ["eu"]);
});
