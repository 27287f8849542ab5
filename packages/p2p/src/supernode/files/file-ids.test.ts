import { equal, notEqual } from "node:assert/strict";
import { test } from "node:test";
import { signatureOf } from "../../files/signed-urls.ts";
import { formatFileId } from "../../wire/file-id.ts";
import { createFileIds } from "./file-ids.ts";

const signed = "X-Amz-Date=1&X-Amz-Signature=1";
/** Computed by the code of release 0.2.0. */
const older = {
  dfget: "c9ee4f26499340856ad5b52c96a8350caaf95fa213ee3d44431089951a791e7e",
  s3: "ce190e1a829af32266c2b830a8c7f995bb097a81bc1200ea9bfa17b4c0517964",
  partlyFiltered: "8301f4e99d03e8dc1073a39071c26fcb86c11cbb96e30c3cc705d9a8ac60a1b5",
  proxy: "7974bd3653cd17d24f2d33d425d6001ee16af9ef3f8508a7f7f0cac7ee007796",
  pragma: "33327b852076ff3148b81aedd5eb7ea19d3c779a862c157b92f472050ab0d4e3",
};

function supernodeWith(...cached: string[]) {
  const state = { bytes: 1, pieces: 1, proved: true, inUse: false };
  const list = () =>
    cached.map((hex) => ({ ...state, digest: formatFileId(Buffer.from(hex, "hex")) }));
  const idOf = createFileIds({ signer: { keyedHash: (key) => key }, pieces: { list } });
  return (query: string, headers: [string, string][] = [], sample = "s"): string => {
    const url = `https://files.example/a?${query}`;
    const file = { url, headers, filteredQueryParams: signatureOf(new URL(url)).params };
    return idOf(file, { bytes: 1, version: "v", ranges: true, headers: {} }, sample).slice(-64);
  };
}

test("a signed URL has the ID of release 0.2.0, and other signers share it", () => {
  equal(supernodeWith()(`${signed}&x-id=Get`), older.s3);
  const idOf = supernodeWith();
  equal(idOf(signed), older.dfget);
  equal(idOf("X-Amz-Signature=2&X-Amz-Security-Token=2&X-Amz-Date=2"), older.dfget);
  notEqual(idOf(signed, [], "other content"), older.dfget);
  notEqual(idOf(signed, [["cookie", "a"]]), older.dfget);
});

test("a file that release 0.2.0 cached under more parameters or headers keeps its ID", () => {
  equal(supernodeWith(older.partlyFiltered)(`${signed}&x-id=Get`), older.partlyFiltered);
  equal(supernodeWith(older.proxy)(signed), older.proxy);
  equal(supernodeWith(older.pragma)("", [["pragma", "no-cache"]], ""), older.pragma);
});
