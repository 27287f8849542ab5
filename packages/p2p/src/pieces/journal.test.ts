import assert from "node:assert/strict";
import { test } from "node:test";
import {
  journalHeader,
  noteRecords,
  parseJournal,
  pieceRecord,
  recordBytes,
  verifiedRecord,
} from "./journal.ts";

const hash = Buffer.alloc(32, 7);
const written = Buffer.concat([journalHeader(1 << 30), pieceRecord(5, hash), verifiedRecord()]);

test("a journal reads back, even with a torn or zeroed tail", () => {
  for (const tail of [
    Buffer.alloc(0),
    Buffer.alloc(recordBytes - 1, 9),
    Buffer.alloc(recordBytes),
  ]) {
    const notes = parseJournal(Buffer.concat([written, tail]));
    assert.deepEqual([notes?.bytes, notes?.proved], [1 << 30, true]);
    assert.deepEqual([...(notes?.pieces ?? [])], [[5, hash]]);
    assert.equal((notes?.end ?? 0) % recordBytes, 0);
  }
});

test("a note that was cut short spoils no other, and a gap discards all", () => {
  const [first, torn] = [
    noteRecords("first"),
    noteRecords("x".repeat(40)).subarray(0, recordBytes),
  ];
  const notesOf = (...parts: Buffer[]) => parseJournal(Buffer.concat([written, ...parts]))?.notes;
  assert.deepEqual(notesOf(first, torn, noteRecords("last")), ["first", "x".repeat(31), "last"]);
  assert.deepEqual(notesOf(first, Buffer.alloc(recordBytes), pieceRecord(6, hash)), []);
});

test("a file that is not a journal of this version is rejected", () => {
  assert.equal(parseJournal(Buffer.alloc(0)), null);
  assert.equal(parseJournal(written.subarray(0, recordBytes - 1)), null);
  assert.equal(parseJournal(Buffer.alloc(10 * recordBytes)), null);
  assert.equal(parseJournal(Buffer.from(written.toString("latin1").replace("1\n", "2\n"))), null);
  assert.equal(parseJournal(Buffer.concat([journalHeader(1).fill(255, 16), written])), null);
});
