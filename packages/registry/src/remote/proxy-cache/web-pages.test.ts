import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { imageOf, layerOf, openProxyWorld } from "./testing/proxy-world.ts";

test("an upstream's maintenance page with status 200 is an outage", async (context) => {
  const { upstream, send, stored } = await openProxyWorld(context);
  const image = imageOf("app");
  upstream.add(image, "1");
  const ask = (method: string, path: string) => send(method, `/v2/hub/team/app/${path}`);
  await ask("GET", "manifests/1");
  await stored(image.manifest.digest);
  for (const [type, page] of [
    ["text/html", "<html>Back soon</html>"],
    ["application/json", '{"status":"maintenance"}'],
  ] as const) {
    upstream.intercept = (_, response) => {
      response.writeHead(200, { "content-type": type, "content-length": page.length }).end(page);
      return true;
    };
    for (const method of ["HEAD", "GET"]) {
      equal(
        (await ask(method, "manifests/1")).headers["docker-content-digest"],
        image.manifest.digest,
      );
      equal((await ask(method, "manifests/2")).status, 503);
      equal((await ask(method, `blobs/${layerOf("other").digest}`)).status, 503);
    }
    deepEqual(JSON.parse(String((await ask("GET", "tags/list")).body)).tags, ["1"]);
    const referrers = await ask("GET", `referrers/${image.manifest.digest}`);
    deepEqual(JSON.parse(String(referrers.body)).manifests, []);
  }
});
