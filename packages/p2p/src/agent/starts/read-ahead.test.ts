import { deepEqual, rejects } from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { computeDigest, pieceRange } from "@sampan/oci/model";
import { ReadAhead } from "./read-ahead.ts";

/** Its pieces have 256 KiB, so two fit in the window. */
const bytes = 100 * 1024 * 1024;
const digest = computeDigest(Buffer.from("layer"));

/** Piece 3 is stored. The others arrive or fail when the test says so. */
function begin(pieces: readonly number[]) {
  const asked = new Map<number, { resolve(): void; reject(error: Error): void }>();
  const fetch = (piece: number) =>
    new Promise<void>((resolve, reject) => asked.set(piece, { resolve, reject }));
  const layer = { digest, bytes, has: (piece: number) => piece === 3, fetch };
  const ahead = new ReadAhead();
  const done = ahead.fetch(layer, pieces, new AbortController().signal);
  const read = (piece: number) => ahead.noteRead(digest, bytes, [pieceRange(bytes, piece)]);
  const askedSoon = () => settle().then(() => [...asked.keys()]);
  return { asked, askedSoon, done, read };
}

test("missing pieces are fetched in order, and none while a client waits for another", async () => {
  const { asked, askedSoon, read } = begin([9, 3, 1, 7, 5]);
  deepEqual(await askedSoon(), [9, 1]);
  read(1);
  asked.get(9)?.resolve();
  deepEqual(await askedSoon(), [9, 1, 7]);

  const ended = read(200);
  asked.get(1)?.resolve();
  deepEqual(await askedSoon(), [9, 1, 7]);
  ended();
  deepEqual(await askedSoon(), [9, 1, 7, 5]);
});

test("a failure ends the reading ahead", async () => {
  const { asked, askedSoon, done } = begin([9, 1, 7]);
  asked.get(9)?.reject(new Error("the disk is full"));
  asked.get(1)?.resolve();
  await rejects(done, /disk is full/);
  deepEqual(await askedSoon(), [9, 1]);
});
