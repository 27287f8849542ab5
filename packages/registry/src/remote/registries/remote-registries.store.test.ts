// Remote registries: names stay unique under concurrent changes, and no update is lost.

import assert from "node:assert/strict";
import test from "node:test";
import {
  failure,
  type MetaWorld,
  nowMs,
  overlapped,
  undeterminedOnce,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import {
  changeRemoteRegistry,
  createRemoteRegistry,
  deleteRemoteRegistry,
  listRemoteRegistries,
  noteRemoteHealth,
  type RemoteRegistryFields,
} from "./remote-registries.store.ts";

const by = { actor: "admin", nowMs };

function named(name: string): RemoteRegistryFields {
  const where = { type: "harbor", url: "https://east.example" } as const;
  return { name, description: "", ...where, insecure: false, caCertificate: "", login: null };
}

const make = async ({ store }: Pick<MetaWorld, "store">, name: string) =>
  value(await createRemoteRegistry(store, { fields: named(name), ...by }));

test("a change is made of what was read, or not at all", () =>
  withMeta({}, async (meta) => {
    const { store, read } = meta;
    const east = await make(meta, "east");
    const west = await make(meta, "west");
    const rename = (before: typeof east, name: string) =>
      changeRemoteRegistry(store, { before, fields: named(name), ...by });
    assert.equal(failure(await rename(east, "west")), "registry-exists");
    value(await rename(east, "north"));
    assert.equal(failure(await rename(east, "south")), "registry-changed");
    // A health check of the old settings does not apply to the changed registry.
    value(await noteRemoteHealth(store, east, false));
    value(await noteRemoteHealth(store, west, false));
    const found = await read(listRemoteRegistries);
    assert.deepEqual(
      found.map(({ name, isHealthy }) => `${name} ${isHealthy}`),
      ["north true", "west false"],
    );
    await make(meta, "east");
    value(await deleteRemoteRegistry(store, { id: west.id, ...by }));
    assert.equal(failure(await rename(west, "west")), "registry-unknown");
  }));

test("an undetermined commit is applied once", () =>
  withMeta({}, async ({ store, read }) => {
    for (const committed of [true, false]) {
      const unsure = () => undeterminedOnce(store, committed, async () => undefined);
      const before = await make({ store: unsure() }, "east");
      const fields = named("west");
      value(await changeRemoteRegistry(unsure(), { before, fields, ...by }));
      const found = await read(listRemoteRegistries);
      assert.deepEqual(
        found.map(({ id, name }) => [id, name]),
        [[before.id, "west"]],
      );
      value(await deleteRemoteRegistry(unsure(), { id: before.id, ...by }));
      assert.deepEqual(await read(listRemoteRegistries), []);
    }
  }));

test("of two that come at once with a name, one has it", () =>
  withMeta({}, async ({ store, calm, read }) => {
    const rival = overlapped(calm, async () => {
      await make({ store }, "east");
    });
    const late = await createRemoteRegistry(rival, { fields: named("east"), ...by });
    assert.equal(failure(late), "registry-exists");
    assert.equal((await read(listRemoteRegistries)).length, 1);
  }));
