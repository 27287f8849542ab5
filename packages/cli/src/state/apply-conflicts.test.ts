// `sampan apply` beside another administrator, against a real server.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { type Api, applyChanges, type Document, planChanges, readDocument } from "@sampan/state";
import { createServerClient } from "../admin/client/server-client.ts";
import { startAdminSession } from "../testing/admin-session.ts";
import { password } from "../testing/running-server.ts";
import { apiOf } from "./server-state.ts";

const inShop = (fields: object): Document => ({ projects: [{ name: "shop", ...fields }] });

/** Each returns a document that sets one object to the nth of three values. */
const documents: Readonly<Record<string, (n: number) => Document>> = {
  settings: (n) => ({ settings: { session_timeout: 100 + n } }),
  label: (n) => ({ labels: [{ name: "tested", description: `text ${n}` }] }),
  quota: (n) => inShop({ quota: `${n + 1}GB` }),
  metadata: (n) => inShop({ metadata: { trash_retention: `${n + 20}d` } }),
  robot: (n) =>
    inShop({
      robots: [{ name: "ci", description: `text ${n}`, permissions: ["repository:pull"] }],
    }),
  retention: (n) => inShop({ retention: { rules: [{ last_pushed: n + 1 }] } }),
};

/** Plans the document, and returns the function that applies the plan and returns its errors. */
async function plan(api: Api, document: Document) {
  const { document: current, objects } = await readDocument(api);
  const { changes, problems } = planChanges(current, document);
  deepEqual(problems, []);
  return async (through = api): Promise<string[]> =>
    (await applyChanges(through, changes, { basedOn: objects })).flatMap(
      ({ error }) => error ?? [],
    );
}

test("a write does not undo a change that was made after the plan", async (context) => {
  const { url } = await startAdminSession(context);
  const api = apiOf(createServerClient(url, { user: "admin", password }));
  const apply = async (document: Document) => deepEqual(await (await plan(api, document))(), []);
  const state = async () => JSON.stringify((await readDocument(api)).document);
  for (const [name, documentOf] of Object.entries(documents)) {
    for (const isJustBefore of [false, true]) {
      await apply(documentOf(0));
      const run = await plan(api, documentOf(1));
      let theirs = "";
      const interfere = async (): Promise<void> => {
        if (theirs !== "") return;
        await apply(documentOf(2));
        theirs = await state();
      };
      if (!isJustBefore) await interfere();
      const errors = await run({
        url,
        async send(...request) {
          if (request[0] !== "GET") await interfere();
          return api.send(...request);
        },
      });
      match(errors.join(), /changed/, `${name} ${isJustBefore}`);
      equal(await state(), theirs, `${name} ${isJustBefore}`);
    }
  }

  // Another setting of the same record is no conflict.
  const run = await plan(api, { settings: { session_timeout: 50 } });
  await apply({ settings: { token_expiration: 7 } });
  deepEqual(await run(), []);

  // The minimums are written whole, so another one is a conflict.
  const minimum = await plan(api, { project_minimums: { metadata: { auto_scan: true } } });
  await apply({ project_minimums: { metadata: { prevent_vul: true } } });
  match((await minimum()).join(), /changed.*prevent_vul/);

  // The plan's own move of a default is none.
  for (const names of [
    ["a", "b"],
    ["b", "a"],
  ]) {
    const preheat_instances = names.map((name, at) => ({
      name,
      vendor: "dragonfly",
      url: `http://127.0.0.1:1/${name}`,
      default: at === 0,
    }));
    await apply({ preheat_instances } as Document);
  }

  const labels = (description: string): Document => ({
    labels: Array.from({ length: 10 }, (_, at) => ({ name: `label-${at}`, description })),
  });
  await apply(labels("old"));
  const paths: string[] = [];
  const send: Api["send"] = (...request) => {
    paths.push(request[1]);
    return api.send(...request);
  };
  deepEqual(await (await plan(api, labels("new")))({ url, send }), []);
  ok(paths.filter((path) => path.startsWith("/labels?")).length <= 2, "a list was read for each");
});

test("pruning spares a quota that was changed while the command asked", async (context) => {
  const { sampan } = await startAdminSession(context);
  const keeping = (count: number) => ({
    input: JSON.stringify(inShop({ immutability: [{ tags: "v*" }], quota: `${count}GB` })),
  });
  await sampan("apply -f -", /^applied/m, keeping(1));
  await sampan("apply -f - --prune", /quota shop: it was changed on the server after the plan/, {
    input: JSON.stringify(inShop({})),
    answers: ["y"],
    whileAsking: () => sampan("apply -f -", /^applied/m, keeping(2)),
    code: 1,
  });
  await sampan("export", /quota: 2GB/);
});
