// Detection of layers and image configs by their bytes.

import assert from "node:assert/strict";
import test from "node:test";
import { gzipSync } from "node:zlib";
import { tarArchive } from "@sampan/oci/testing";
import { mayBeArchive, mayBeImageConfig } from "./runnable.core.ts";

test("an archive is detected by its bytes, even if it starts like JSON", () => {
  const tar = tarArchive([{ type: "file", path: '{"critical":', bytes: Buffer.from("x") }]);
  const zstd = Buffer.from("28b52ffd", "hex");
  const skippableFrame = Buffer.from("5e2a4d18", "hex");
  for (const bytes of [tar, gzipSync(tar), zstd, skippableFrame, Buffer.from("BZh9")]) {
    assert.ok(mayBeArchive(bytes));
  }
  for (const text of ["", "{}", JSON.stringify({ digits: "0123 ".repeat(200) })]) {
    assert.ok(!mayBeArchive(Buffer.from(text)), text);
  }
});

test("an image config is detected under every spelling that Go accepts", () => {
  for (const text of [
    '{"rootfs":{}}',
    ' {"RootFS":{}}',
    '{"rootf\\u017f":{}}',
    '{"rootfs":{}} x',
  ]) {
    assert.ok(mayBeImageConfig(Buffer.from(text)), text);
  }
  for (const text of ["", "{}", '{"name":"rootfs"}', "name: chart"]) {
    assert.ok(!mayBeImageConfig(Buffer.from(text)), text);
  }
});
