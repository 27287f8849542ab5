import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { computeDigest, pieceBytes } from "@sampan/oci/model";
import { StartTrace } from "./start-trace.ts";

const MiB = 1024 * 1024;
const size = 25 * MiB;
const piece = pieceBytes(size);
const digest = computeDigest(Buffer.from("layer"));
const mount = [0, 399, 397, 398];
const program = [50, 20, 300, 7, 8, 120, 121, 64];

function mounted(): StartTrace {
  const trace = new StartTrace();
  trace.add(digest, size, true);
  trace.read(digest, { start: 0, end: 2 });
  trace.read(digest, { start: size - 100, end: size });
  trace.read(digest, { start: 397 * piece, end: size - 100 });
  return trace;
}

function read(trace: StartTrace, pieces: readonly number[]): void {
  for (const at of pieces) trace.read(digest, { start: at * piece + 5, end: at * piece + 50_000 });
}

function piecesOf(trace: StartTrace): readonly number[] | undefined {
  return trace.result().get(digest)?.pieces;
}

const everything = Array.from({ length: 400 }, (_, index) => index);

test("a start has the mount and the files in order, and ends at the first pause", () => {
  const trace = mounted();
  read(trace, [...program, 50]);
  equal(trace.pause(), true);
  deepEqual(piecesOf(trace), [...mount, ...program]);
});

test("an image that is only mounted and fetched in the background has no start", () => {
  const trace = mounted();
  equal(trace.pause(), false);
  read(trace, everything);
  equal(piecesOf(trace), undefined);
  equal(trace.pause(), true);
  equal(piecesOf(trace), undefined);
});

test("background fetching after a program with few reads is left out", () => {
  const trace = mounted();
  read(trace, [50, 20]);
  equal(trace.pause(), false);
  read(trace, everything);
  equal(trace.pause(), true);
  deepEqual(piecesOf(trace), [...mount, 50, 20]);
});

test("a program that begins after a pause is recorded", () => {
  const trace = mounted();
  equal(trace.pause(), false);
  read(trace, program);
  equal(trace.pause(), true);
  deepEqual(piecesOf(trace), [...mount, ...program]);
});

test("a prefetch is kept apart, and the parts of a parallel pull are ignored", () => {
  const trace = mounted();
  trace.read(digest, { start: 0, end: 10 * MiB });
  trace.read(digest, { start: 10 * MiB, end: 20 * MiB });
  equal(piecesOf(trace), undefined);
  read(trace, [300]);
  deepEqual(trace.result().get(digest), { pieces: [...mount, 300], prefetchPieces: 160 });
});

test("a layer that the node has already mounted is not recorded", () => {
  const trace = new StartTrace();
  trace.add(digest, size, false);
  trace.read(digest, { start: 0, end: 2 });
  read(trace, program);
  equal(piecesOf(trace), undefined);
});

test("the record of a large layer has at most 256 MiB", () => {
  const trace = new StartTrace();
  trace.add(digest, 4096 * MiB, true);
  for (const at of everything) trace.read(digest, { start: at * 4 * MiB, end: at * 4 * MiB + 9 });
  deepEqual(piecesOf(trace), everything.slice(0, 64));
});
