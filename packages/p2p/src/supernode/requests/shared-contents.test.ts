import assert from "node:assert/strict";
import { test } from "node:test";
import { ok } from "@sampan/env";
import { SharedContents } from "./shared-contents.ts";

test("cached content takes only the memory that the limit counts", async () => {
  const contents = new SharedContents({ bytesMax: 1024 });
  const name = { registry: "docker.io", digest: "sha256:1" };
  await contents.get(name, async () => ok(Buffer.alloc(64 * 1024, "ab").subarray(1, 4)));
  const cached = await contents.get(name, () => assert.fail("the content is cached"));
  assert.ok(cached.ok);
  assert.equal(Buffer.from(cached.value.buffer).toString(), "bab");
});
