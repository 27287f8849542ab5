// The search for the images that contain a package, over HTTP.

import assert from "node:assert/strict";
import { debianLayer, filesLayer } from "@sampan/scanner/testing";
import { type Answer, check, codeOf } from "../../access/api/testing/api-world.ts";
import { pushContent } from "../../access/api/testing/content.ts";
import { check as checkScans } from "../scanning/testing/scan-world.ts";
import { pushScanned } from "./testing/scanned.ts";

const mediaType = "application/vnd.oci.image.layer.v1.tar+gzip";

checkScans(
  "a package is found without advisories, and each image is counted once",
  async (world) => {
    const push = (version: string, tag: string) => {
      const { bytes } = debianLayer([{ name: "liblzma5", version, source: "xz-utils" }]);
      return world.image([{ mediaType, bytes }], [tag]);
    };
    const backdoored = await push("5.6.0-0.2", "bad");
    await world.scan(backdoored);
    await world.index([
      { mediaType: backdoored.mediaType, digest: backdoored.digest, size: backdoored.size },
    ]);
    await world.scan(await push("5.4.1-1", "good"));
    await world.scan(await world.image([{ mediaType, bytes: filesLayer({ note: "text" }).bytes }]));
    await push("5.6.1-1", "unscanned");
    await pushScanned(world.store, "library/other:v1", []);
    const config = { mediaType: "application/vnd.cncf.helm.config.v1+json", bytes: "{}" };
    await pushContent(world, { config, layers: [] }, ["chart"]);
    const images = { searched: 3, incomplete: 1, not_scanned: 1, external: 1 };

    const { json } = await world.call("GET /security/packages?name=xz-utils&version=5.6.x");
    assert.deepEqual(json.images, images);
    assert.deepEqual(
      json.items.map((it: Record<string, unknown>) => [it["digest"], it["tags"], it["version"]]),
      [[backdoored.digest, ["bad"], "5.6.0-0.2"]],
    );

    assert.deepEqual((await world.call("GET /security/unscanned")).json, { count: 1 });

    const pages: Answer[] = [];
    for (let next: string | undefined = "/security/packages?name=liblzma5&page_size=1"; next;) {
      const page: Answer = await world.call(`GET ${next}`);
      pages.push(page);
      next = /<\/api\/v2.0(.*)>/.exec(page.headers.get("link") ?? "")?.[1];
    }
    assert.deepEqual(
      pages.map((page) => page.json.items.length),
      [1, 1, 0],
    );
    for (const [name, count] of Object.entries(images)) {
      assert.equal(
        pages.reduce((sum, page) => sum + page.json.images[name], 0),
        count,
        name,
      );
    }
  },
);

check("the package search counts only the images that the caller may read", async (api) => {
  await pushScanned(api.store, "library/web:v1", []);
  await pushScanned(api.store, "team/app:v1", []);
  const outsider = await api.addUser("olga");
  const guest = await api.addUser("gus", "guest");
  const get = "GET /api/v2.0/security/packages?name=curl";
  assert.equal((await api.call(get, outsider)).json.images.external, 1);
  assert.equal((await api.call(get, guest)).json.images.external, 2);
  assert.equal(codeOf(await api.call(`${get}&project=team`, outsider)), "403 FORBIDDEN");
  assert.equal(codeOf(await api.call(`${get}&version=latest`)), "400 BAD_REQUEST");
});
