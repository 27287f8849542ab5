// Archives created by a tar tool, and damaged ones.

import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import test from "node:test";
import { seededRandom, tarArchive, tarFile } from "@sampan/oci/testing";
import { pack } from "tar-stream";
import { findInTar, tarEntriesMax } from "./tar.ts";

async function archiveOf(files: Readonly<Record<string, string>>): Promise<Buffer> {
  const archive = pack();
  archive.entry({ name: "app", type: "directory" });
  for (const [name, text] of Object.entries(files)) archive.entry({ name }, text);
  archive.finalize();
  return buffer(archive);
}

const deep = `app/${"folder/".repeat(25)}values.yaml`;
const files = {
  "app/Chart.yaml": "a",
  "app/empty": "",
  [deep]: "deep",
  [`app/${"n".repeat(300)}`]: "only a PAX header can hold this name",
  "app/last": "x".repeat(2_000),
};

test("each file is found by its name, with its bytes", async () => {
  const archive = await archiveOf(files);
  for (const [name, text] of Object.entries(files)) {
    const found = await findInTar(archive, (each) => each === name);
    assert.equal(String(found), text, name);
  }
  assert.equal(await findInTar(archive, (name) => name.startsWith("app") && name.length < 4), null);
});

test("a search in a damaged archive always ends, and returns only bytes of the archive", async () => {
  const random = seededRandom(3);
  const whole = await archiveOf(files);
  for (let count = 0; count < 2_000; count += 1) {
    const archive = Buffer.from(whole.subarray(0, random.int(whole.length)));
    for (let flips = random.int(8); flips > 0 && archive.length > 0; flips -= 1) {
      archive[random.int(archive.length)] = random.int(256);
    }
    const found = await findInTar(archive, (name) => name.endsWith("last"));
    assert.ok(
      found === null || found === "damaged" || (Buffer.isBuffer(found) && archive.includes(found)),
    );
  }
});

test("a global PAX header is not copied to the entries", async () => {
  const global = {
    type: "other",
    flag: "g",
    path: "g",
    bytes: Buffer.from("10 path=b\n"),
  } as const;
  const archive = Buffer.from(tarArchive([global, tarFile("a", "text", { pax: { uid: "1" } })]));
  assert.equal(String(await findInTar(archive, (name) => name === "a")), "text");
});

test("a search ends at the limit of entries", async () => {
  const entries = Array.from({ length: tarEntriesMax + 1 }, (_, at) => tarFile(`${at + 1}`, "x"));
  const archive = Buffer.from(tarArchive(entries));
  const find = (number: number) => findInTar(archive, (name) => name === `${number}`);
  assert.equal(String(await find(tarEntriesMax)), "x");
  assert.deepEqual(await find(tarEntriesMax + 1), { limit: "10000 entries" });
});

test("a search ends at the limit of PAX headers", async () => {
  const pax = { comment: "x".repeat(400_000) };
  const archive = Buffer.from(tarArchive([..."123456"].map((name) => tarFile(name, "x", { pax }))));
  assert.equal(String(await findInTar(archive, (name) => name === "5")), "x");
  assert.deepEqual(await findInTar(archive, (name) => name === "6"), {
    limit: "2 MiB of PAX and long-name headers",
  });
});
