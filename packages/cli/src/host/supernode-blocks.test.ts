import { equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { readLocalAccess } from "@sampan/server/config";
import { createDirectory, run, up } from "../testing/running-server.ts";

test("the blocks of a registry that is gone are listed and lifted", async (context) => {
  const data = await createDirectory(context);
  await up(context, data);
  const blocks = (...words: string[]) => run(["supernode", "blocks", "--data", data, ...words], {});
  match((await blocks()).out, /no registry has sent blocks/);
  const access = await readLocalAccess(data);
  ok(access.ok);
  const entries = [{ digest: `sha256:${"1".repeat(64)}`, prefixes: [], manifests: [], blobs: [] }];
  const sent = await fetch(`${access.value.url}/blocks`, {
    method: "PUT",
    headers: { authorization: `Bearer ${access.value.token}` },
    body: JSON.stringify({ secret: "s", version: 1, registry: "old.example", entries }),
  });
  const { id } = JSON.parse(await sent.text());
  match((await blocks()).out, new RegExp(`^${id} +old.example +1$`, "m"));
  equal((await blocks("--lift", "../jobs")).code, 2);
  match((await blocks("--lift", "other")).err, /cannot lift the blocks: no list has this ID/);
  match((await blocks("--lift", id)).out, /^lifted the blocks/);
  equal(JSON.parse((await blocks("--json")).out)[0].blocks, 0);
});
