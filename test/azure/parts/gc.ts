// Garbage collection and the recycle bin.

import { test } from "node:test";
import { checkRecycleBin } from "../../s3/recycle-bin.ts";
import { createPlace } from "../world.ts";

test("garbage collection deletes the blobs of a purged image, and keeps those of the bin", async (t) => {
  const place = await createPlace();
  await checkRecycleBin(t, place.settings, async () =>
    (await place.list("blobs/")).map(({ key }) => key),
  );
});
