import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { encodeNote, parseNote } from "./note.ts";

test("a note reads back, whatever the bytes of its tail", async () => {
  const part = { bytes: 5_242_880, etag: '"0123"' };
  const notes = [
    { uploadId: null, parts: [], tail: Buffer.alloc(0) },
    { uploadId: null, parts: [], tail: Buffer.from('\n{"format":9}\n\0') },
    { uploadId: "u/1", parts: [part, { ...part, etag: '"45"' }], tail: Buffer.from("abc") },
  ];
  for (const { tail, ...note } of notes) {
    const body = encodeNote(note, { byteLength: tail.byteLength, chunks: () => [tail] });
    const bytes = await buffer(Readable.from(body.chunks()));
    assert.equal(bytes.byteLength, body.byteLength);
    for (const chunks of [[bytes], [...bytes].map((byte) => Buffer.of(byte))]) {
      const taken: Uint8Array[] = [];
      const read = await parseNote(chunks, async (chunk) => taken.push(chunk));
      assert.deepEqual(read, { ...note, tailBytes: tail.byteLength });
      assert.deepEqual(Buffer.concat(taken), tail);
    }
  }
});

test("a damaged note is never taken for an upload", async () => {
  const check = (text: string, why: RegExp) =>
    assert.rejects(parseNote([Buffer.from(text)]), { code: "corrupt", message: why }, text);
  await check("", /first line/);
  await check("[1]", /first line/);
  await check("null\n", /first line/);
  await check("{}\n", /format undefined is unknown/);
  await check('{"format":2}\n', /format 2 is unknown/);
  await check('{"format":1,"uploadId":3}\n', /no valid upload ID/);
  await check(
    '{"format":1,"uploadId":"u","parts":[{"bytes":-1,"etag":""}]}\n',
    /part list is invalid/,
  );
  await check(
    '{"format":1,"uploadId":null,"parts":[{"bytes":1,"etag":""}],"tail":0}\n',
    /parts but no upload ID/,
  );
  await check('{"format":1,"uploadId":null,"parts":[],"tail":3}\nab', /wrong length/);
  await check('{"format":1,"uploadId":null,"parts":[],"tail":1}\nab', /wrong length/);
});
