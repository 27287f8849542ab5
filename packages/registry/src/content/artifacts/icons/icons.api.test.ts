import { deepEqual, equal } from "node:assert/strict";
import { inflateSync } from "node:zlib";
import { check, codeOf } from "../../../access/api/testing/api-world.ts";
import { pushImage, repository, testImage } from "../../../base/meta/testing/meta-world.ts";

check("an artifact's icon is a PNG of 50 by 50 pixels", async ({ call, store }) => {
  await pushImage(store, repository("library/app"), testImage("one"), ["v1"]);
  const { icon } = (await call("GET /api/v2.0/projects/library/repositories/app/artifacts/v1"))
    .json;
  const { json } = await call(`GET /api/v2.0/icons/${icon}`, { authorization: null });
  const png = Buffer.from(json.content, "base64");
  deepEqual([png.toString("latin1", 1, 4), png.readUInt32BE(16)], ["PNG", 50]);
  const pixels = inflateSync(png.subarray(png.indexOf("IDAT") + 4));
  deepEqual([pixels.length, new Set(pixels).size], [51 * 50, 2]);
  equal(codeOf(await call(`GET /api/v2.0/icons/sha256:${"0".repeat(64)}`)), "404 NOT_FOUND");
});
