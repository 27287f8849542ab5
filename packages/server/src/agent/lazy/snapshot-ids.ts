// Reads the number of each snapshot's directory from the snapshotter's bbolt database. Its gRPC service
// tells a directory only while the layer is mounted.

import { readFile } from "node:fs/promises";
import { errorMessage, IoError } from "@sampan/env";
import { Message } from "../grpc.ts";

/** The header of a page, each of its elements and the header of a bucket all have this size. */
const headerBytes = 16;
const magic = 0xed0cdaed;
/** Offsets in each of the first two pages. The one with the later transaction is current. */
const meta = { magic: 16, pageBytes: 24, rootBucket: 32, transaction: 64 };
const pageKinds = { branch: 1, leaf: 2 };
const depthMax = 16;
const readsMax = 8;

/** Returns the IDs by the snapshots' names. Throws an IoError. */
export async function readSnapshotIds(path: string): Promise<Map<string, number>> {
  try {
    // The snapshotter holds the file's lock. Two equal copies show that it wrote nothing meanwhile.
    let earlier = await readFile(path);
    for (let reads = 1; reads < readsMax; reads++) {
      const file = await readFile(path);
      if (file.equals(earlier)) return parseSnapshotIds(file);
      earlier = file;
    }
  } catch (error) {
    throw new IoError("io", `cannot read ${path}: ${errorMessage(error)}`, error);
  }
  throw new IoError("io", `cannot read ${path}: it keeps changing`);
}

function parseSnapshotIds(file: Buffer): Map<string, number> {
  if (file.readUInt32LE(meta.magic) !== magic) throw new Error("it is not a bbolt database");
  const pageAt = (id: bigint) => file.subarray(Number(id) * file.readUInt32LE(meta.pageBytes));

  function* entriesOf(page: Buffer, depth: number): Generator<[string, Buffer]> {
    const [kind, count] = [page.readUInt16LE(8), page.readUInt16LE(10)];
    if (depth > depthMax || !Object.values(pageKinds).includes(kind))
      throw new Error("it has a damaged page");
    for (let index = 1; index <= count; index++) {
      const element = page.subarray(index * headerBytes);
      if (kind === pageKinds.branch) {
        yield* entriesOf(pageAt(element.readBigUInt64LE(8)), depth + 1);
        continue;
      }
      const keyAt = element.readUInt32LE(4);
      const valueAt = keyAt + element.readUInt32LE(8);
      const value = element.subarray(valueAt, valueAt + element.readUInt32LE(12));
      yield [element.toString("utf8", keyAt, valueAt), value];
    }
  }
  const open = (bucket: Buffer | undefined): Map<string, Buffer> => {
    if (bucket === undefined) return new Map();
    // A small bucket has its page inline.
    const root = bucket.readBigUInt64LE(0);
    return new Map(entriesOf(root === 0n ? bucket.subarray(headerBytes) : pageAt(root), 0));
  };

  const transactionOf = (id: bigint) => pageAt(id).readBigUInt64LE(meta.transaction);
  const current = pageAt(transactionOf(0n) > transactionOf(1n) ? 0n : 1n);
  const version = open(open(current.subarray(meta.rootBucket)).get("v1"));
  const ids = new Map<string, number>();
  for (const [name, bucket] of open(version.get("snapshots"))) {
    const id = open(bucket).get("id");
    // The ID is a varint, like a number in protobuf.
    if (id) ids.set(name, new Message(Buffer.of(1 << 3, ...id)).number(1));
  }
  return ids;
}
