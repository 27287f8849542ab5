import { deepEqual, equal } from "node:assert/strict";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import type { ProjectName } from "../../base/core/project-name.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { findLocalName } from "../../base/settings/projects/local-names.store.ts";
import {
  heldHosts,
  isReserved,
  moveMirror,
  reserveName,
} from "../../base/settings/projects/names.store.ts";
import { sweepUnusedNames } from "./unused-names.store.ts";

const kept = [true, true, "ordinary"];

async function create(api: Api, project_name: string, more = {}): Promise<void> {
  const { status, text } = await api.call("POST /api/v2.0/projects", {
    body: { project_name, ...more },
  });
  equal(status, 201, text);
}

async function remove(api: Api, name: string): Promise<void> {
  equal((await api.call(`DELETE /api/v2.0/projects/${name}`)).status, 200);
}

async function useAndDelete(api: Api): Promise<void> {
  await create(api, "corp");
  await remove(api, "corp");
  await api.store.transact(async (transaction) => reserveName(transaction, "team/app"));
  deepEqual(await namesAfter(api, 0), kept);
}

async function namesAfter({ env, store, pass }: Api, days: number): Promise<unknown[]> {
  pass(days * 86_400_000);
  await sweepUnusedNames(env, store, new AbortController().signal);
  return withSnapshot(store, (at) =>
    Promise.all([isReserved(at, "team/app"), isReserved(at, "corp"), findLocalName(at, "corp")]),
  );
}

check("without upstreams, a name is forgotten 400 days after its last deletion", async (api) => {
  await useAndDelete(api);
  deepEqual(await namesAfter(api, 399), kept);
  await useAndDelete(api);
  deepEqual(await namesAfter(api, 399), kept);
  deepEqual(await namesAfter(api, 2), [false, false, null]);
});

check("a project that exists again keeps its local name", async (api) => {
  await useAndDelete(api);
  await create(api, "corp");
  deepEqual(await namesAfter(api, 401), [false, true, "ordinary"]);
});

const addVirtual = (api: Api) => create(api, "all", { virtual_members: ["team"] });
const mirror = { name: "hub" as ProjectName, mirrorHost: "docker.io" };
const upstreams: Record<string, (api: Api) => Promise<unknown>> = {
  "a mirror": ({ store }) => store.transact((transaction) => moveMirror(transaction, mirror)),
  "a former mirror": ({ store }) =>
    store.transact(async (transaction) => heldHosts.put(transaction, "docker.io", true)),
  "a virtual project": addVirtual,
  "a deleted virtual project": (api) => addVirtual(api).then(() => remove(api, "all")),
};

for (const [what, add] of Object.entries(upstreams)) {
  check(`with ${what}, no name lapses`, async (api) => {
    await useAndDelete(api);
    await add(api);
    deepEqual(await namesAfter(api, 2_000), kept);
  });
}
