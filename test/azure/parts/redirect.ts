// Pulls that the registry redirects to Azure.

import { equal, ok } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { sha256 } from "../../clients/registry/comparison.ts";
import { createImageSet } from "../../clients/registry/images.ts";
import {
  administrator,
  freeEndpoint,
  startSampanDaemon,
} from "../../clients/registry/registry-under-test.ts";
import { createCopier } from "../../clients/servers/skopeo-copy.ts";
import { isInstalled } from "../../harness/command.ts";
import { createPlace, given, newFolder } from "../world.ts";

const skip = !isInstalled("skopeo") && "skopeo is not installed";

test("skopeo pulls through signed URLs, each of which can only read its blob", {
  skip,
}, async (t) => {
  const [place, folder, endpoint] = [await createPlace(), newFolder(), await freeEndpoint()];
  const environment = { ...place.settings, SAMPAN_AZURE_REDIRECT: "10m" };
  const registry = await startSampanDaemon(folder, { ...endpoint, environment });
  t.after(() => registry.kill());
  const skopeo = await createCopier(folder, null);
  const image = await createImageSet(1, 36).large(folder);
  await skopeo.push(image, `${endpoint.host}/library/app:v1`);
  await skopeo.pullBack(image, `${endpoint.host}/library/app:v1`);

  const { layers } = JSON.parse(
    await readFile(join(image.path, "blobs", ...image.digest.split(":")), "utf8"),
  );
  const headers = { authorization: `Basic ${btoa(`admin:${administrator.password}`)}` };
  const signed: URL[] = [];
  for (const { digest } of layers) {
    const answer = await fetch(`http://${endpoint.host}/v2/library/app/blobs/${digest}`, {
      headers,
      redirect: "manual",
    });
    equal(answer.status, 307);
    const url = new URL(answer.headers.get("location") ?? "");
    ok(url.href.startsWith(`${given.endpoint}/`), url.href);
    equal(sha256(Buffer.from(await (await fetch(url)).arrayBuffer())), digest);
    signed.push(url);
  }
  const [first, second] = signed;
  ok(first && second);
  equal((await fetch(first, { method: "DELETE" })).status, 403);
  equal((await fetch(second.origin + second.pathname + first.search)).status, 403);
});
