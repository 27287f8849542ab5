// Input beyond the golden bytes: other valid encodings, and hostile frames.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { bool, harmless, many, refused, uint32 } from "./field.ts";
import { elementsMax, etcdserverpb, health, kvrpcpb, type Message, pdpb, tikvpb } from "./index.ts";
import { message, strictMessage } from "./message.ts";

const hex = (digits: string) => Buffer.from(digits.replaceAll(" ", ""), "hex");

function read<Value>(message: Message<Value>, bytes: Buffer): Value {
  const decoded = message.decode(bytes);
  assert.ok(decoded.ok);
  return decoded.value;
}

function refuse(name: string, bytes: () => Buffer, why: RegExp): void {
  test(`refused: ${name}`, () => {
    const decoded = tikvpb.BatchCommandsRequest.decode(bytes());
    assert.ok(!decoded.ok);
    assert.equal(decoded.error.code, "malformed-message");
    assert.match(decoded.error.text, why);
  });
}

test("unknown fields are skipped, whatever their wire type", () => {
  const unknown = "a03e 8101  a13e 0102030405060708  a23e 02 ffff  a53e 01020304";
  const range = read(pdpb.KeyRange, hex(`${unknown} 0a 01 61 ${unknown} 12 01 62 ${unknown}`));
  assert.deepEqual(range, { startKey: Buffer.from("a"), endKey: Buffer.from("b") });
});

test("a known field of another wire type is skipped", () => {
  const range = read(pdpb.KeyRange, hex("08 05 12 01 62"));
  assert.deepEqual(range, { startKey: Buffer.alloc(0), endKey: Buffer.from("b") });
});

const declared = {
  count: uint32(1),
  newMode: refused(2),
  hint: harmless(3, "It is a hint."),
  label: harmless(bool(4), "It is a label."),
};
const Open = message("test.Open", declared);
const Strict = strictMessage("test.Strict", declared);

function refusalOf(type: Message<unknown>, digits: string): string | null {
  const decoded = type.decode(hex(digits));
  if (decoded.ok) return null;
  assert.equal(decoded.error.code, "unsupported-field");
  return decoded.error.text;
}

test("a refused field is named in the error, unless it has its default value", () => {
  const Outer = message("test.Outer", { items: many(1, Open) });
  const text = "Sampan does not support the field new_mode of test.Open";
  for (const set of ["10 01", "10 8001", "12 01 00", "11 0000000000000080", "15 00010000"])
    assert.equal(refusalOf(Open, set), text);
  assert.equal(refusalOf(Outer, "0a 00 0a 02 1001"), text);
  for (const unset of ["10 00", "12 00", "11 0000000000000000", "15 00000000"])
    assert.deepEqual([refusalOf(Open, unset), refusalOf(Strict, unset)], [null, null]);
});

test("a harmless field is skipped, or decoded if it has a type", () => {
  for (const type of [Open, Strict])
    assert.deepEqual(read(type, hex("08 05 1a 01 61 20 01")), { count: 5, label: true });
});

test("a strict message refuses an unknown field, and a known one of another wire type", () => {
  assert.equal(refusalOf(Open, "48 01"), null);
  const text = (number: number) =>
    `Sampan does not support the unknown field ${number} of test.Strict`;
  assert.equal(refusalOf(Strict, "48 01"), text(9));
  assert.equal(refusalOf(Strict, "4a 00"), text(9));
  assert.equal(refusalOf(Strict, "0a 01 61"), text(1));
});

test("a strict message accepts an unknown varint of 0, which Go writes for an unset field", () => {
  assert.deepEqual(read(Strict, hex("48 00 08 05")), { count: 5, label: false });
});

test("a list of numbers is read packed, one by one, and mixed", () => {
  const batch = read(tikvpb.BatchCommandsRequest, hex("10 01 12 03 02 ac02 10 04"));
  assert.deepEqual(batch.requestIds, [1n, 2n, 300n, 4n]);
});

test("an unknown command decodes to null and keeps its position", () => {
  const batch = read(tikvpb.BatchCommandsRequest, hex("0a 03 a206 00  0a 02 6a 00"));

  assert.deepEqual(
    batch.requests.map((request) => request?.type),
    [undefined, "rawGet"],
  );
});

test("bytes are views of the frame", () => {
  const frame = Buffer.from(kvrpcpb.KeyRange.encode({ startKey: Buffer.from("abc") }));
  const range = read(kvrpcpb.KeyRange, frame);
  frame.write("X", frame.indexOf("a"));
  assert.equal(Buffer.from(range.startKey).toString(), "Xbc");
});

// Derived from the .proto files of etcd and gRPC.
test("etcd's member list and gRPC's health response match their encodings", () => {
  const header = { clusterId: 9n, revision: -1n };
  const members = [{ id: 1n, name: "pd", peerUrls: ["p"], clientUrls: ["c", "d"] }];
  assert.deepEqual(
    etcdserverpb.MemberListResponse.encode({ header, members }),
    hex("0a 0d 08 09 18 ffffffffffffffffff01  12 0f 08 01 12 02 7064 1a 01 70 22 01 63 22 01 64"),
  );
  const serving = health.ServingStatus.serving;
  assert.deepEqual(health.HealthCheckResponse.encode({ status: serving }), hex("08 01"));
});

test("a frame may hold as many elements as the limit says", () => {
  const frame = Buffer.alloc(2 * elementsMax, hex("0a 00"));
  assert.equal(read(tikvpb.BatchCommandsRequest, frame).requests.length, elementsMax);
});

test("a message reads the same after the next one was read", () => {
  const first = read(pdpb.TsoRequest, pdpb.TsoRequest.encode({ count: 1 }));
  const second = read(pdpb.TsoRequest, Buffer.alloc(0));
  assert.deepEqual([first.count, second.count, second.header], [1, 0, null]);
});

test("frames larger than a writer's first buffer", () => {
  const value = Buffer.alloc(3_000, 7);
  const pairs = Array.from({ length: 50 }, (_, index) => ({ key: Buffer.from([index]), value }));
  const bytes = kvrpcpb.RawScanResponse.encode({ kvs: pairs });
  const scan = read(kvrpcpb.RawScanResponse, bytes);
  assert.deepEqual(
    scan.kvs.map(({ key, value }) => ({ key, value })),
    pairs,
  );
});

refuse(
  "a length beyond the frame",
  () => hex("0a ffffffff0f"),
  /longer than its enclosing message/,
);
refuse("a number without an end", () => hex("18 ffffffffffffffffffffff01"), /unterminated varint/);
refuse("a frame cut inside a number", () => hex("18 ff"), /unterminated varint at byte/);
refuse("a packed number that leaves its list", () => hex("12 01 ff 01 18 01"), /longer than/);
refuse("a nested field that leaves its message", () => hex("0a 02 6a 05 0a 03 61 62 63"), /longer/);
refuse("a group", () => hex("a33e a43e"), /wire type 3/);
refuse("a field without a number", () => hex("00 00"), /without a number/);
refuse(
  "small messages that would fill the heap",
  () => Buffer.alloc(2 * (elementsMax + 1), hex("0a 00")),
  /too many elements/,
);

test("no damage makes the decoder throw, and a cut frame is read or refused", () => {
  const { random } = createSimulatedWorld(7).env;
  const context = { regionId: 2n, peer: { id: 3n }, resolvedLocks: [1n, 2n ** 63n] };
  const put = { context, pairs: [{ key: Buffer.from("k"), value: Buffer.from("v") }], ttls: [9n] };
  const frame = tikvpb.BatchCommandsRequest.encode({
    requests: [{ type: "rawBatchPut", value: put }],
    requestIds: [1n],
  });
  for (let end = 0; end < frame.length; end++) {
    tikvpb.BatchCommandsRequest.decode(frame.subarray(0, end));
  }
  for (let round = 0; round < 20_000; round++) {
    const damaged = Buffer.from(frame);
    for (let hit = 0; hit < 3; hit++) damaged[random.int(frame.length)] = random.int(256);
    tikvpb.BatchCommandsRequest.decode(damaged);
  }
});
