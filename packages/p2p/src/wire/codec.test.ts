import assert from "node:assert/strict";
import { test } from "node:test";
import { type ControlMessage, encode, encodeDataHead } from "./codec.ts";
import { Decoder } from "./decoder.ts";
import { FrameError } from "./fields.ts";
import { dataBytesMax, inlineBytesMax, type Message, type MessageOf } from "./messages.ts";
import { sampleMessages } from "./testing/messages.ts";

const samples: readonly Message[] = Object.values(sampleMessages);

function frameOf(message: Message): Buffer {
  if (message.type !== "data") return encode(message);
  return Buffer.concat([encodeDataHead(message), message.content]);
}

/** Splits the bytes into chunks of the given size. */
function decodeAll(bytes: Buffer, chunkBytes = bytes.length): Message[] {
  const decoder = new Decoder();
  const messages: Message[] = [];
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    decoder.push(bytes.subarray(at, at + chunkBytes));
    for (let next = decoder.next(); next !== null; next = decoder.next()) messages.push(next);
  }
  return messages;
}

/** Converts byte strings to one class, so that assert.deepEqual can compare them. */
function plain(message: Message): unknown {
  const entries = Object.entries(message).map(([name, value]) => [
    name,
    value instanceof Uint8Array ? [...value] : value,
  ]);
  return Object.fromEntries(entries);
}

test("every message survives the wire, in chunks of any size", () => {
  const bytes = Buffer.concat(samples.map(frameOf));
  const expected = samples.map(plain);
  for (const chunkBytes of [bytes.length, 100, 17]) {
    const found = decodeAll(bytes, chunkBytes).filter(({ type }) => type !== "data");
    assert.deepEqual(
      found.map(plain),
      expected.filter((_, index) => samples[index]?.type !== "data"),
    );
  }
  assert.deepEqual(decodeAll(bytes).map(plain), expected);
});

test("frames look as other versions of this program know them", () => {
  const check = (message: Message, hex: string): void =>
    assert.equal(frameOf(message).toString("hex"), hex.replaceAll(" ", ""));
  check(
    { type: "hello", version: 1, name: "ab", address: "", zone: "z" },
    "00000012 01 0001 00000002 6162 00000000 00000001 7a",
  );
  check({ type: "offer", channel: 1, piece: -1 }, "00000009 22 00000001 00000000");
  check({ type: "offer", channel: 1, piece: 0 }, "00000009 22 00000001 00000001");
  check({ type: "have", channel: 2, pieces: [5] }, "0000000d 21 00000002 00000001 00000005");
  check(sampleMessages.data, "00000010 25 00000007 0000018f 00010000 010203");
});

test("a part of a piece is handed on as it comes, where it lies", () => {
  const content = Buffer.from("0123456789");
  const frame = frameOf({ type: "data", channel: 1, piece: 2, offset: 100, content });
  const decoder = new Decoder();
  const heard: string[] = [];
  for (const chunk of [frame.subarray(0, 20), frame.subarray(20, 21), frame.subarray(21)]) {
    decoder.push(chunk);
    const message = decoder.next();
    assert.equal(message?.type, "data");
    assert.equal(message.content.buffer, chunk.buffer);
    heard.push(`${message.offset} ${Buffer.from(message.content)}`);
    assert.equal(decoder.next(), null);
  }
  assert.deepEqual(heard, ["100 012", "103 3", "104 456789"]);
});

test("a control message's bytes survive reuse of the receive buffer", () => {
  const chunk = encode(sampleMessages.ticket);
  const [message] = decodeAll(chunk);
  chunk.fill(0);
  assert.deepEqual(plain(message as Message), plain(sampleMessages.ticket));
});

test("a malformed frame is rejected with the cause", () => {
  const check = (hex: string, word: RegExp): void => {
    const bytes = Buffer.from(hex.replaceAll(" ", ""), "hex");
    assert.throws(() => decodeAll(bytes), word);
    assert.throws(() => decodeAll(bytes, 1), FrameError);
  };
  check("00000001 ff", /unknown message type 255/);
  check("00000000 24", /pass message: -1 bytes/);
  check("00000004 24 000000", /past the end of its frame/);
  check("00000007 02 00000001 61 00", /1 trailing bytes in bye message/);
  check("7fffffff 24 00000001", /pass message: 2147483646 bytes/);
  check("0000000d 25 00000007 0000018f 00010000", /data message: 12 bytes/);
  check("0010000e 25 00000007 0000018f 00010000", /data message: 1048589 bytes/);
  check("00000007 02 00000002 c328", /not UTF-8/);
  check("00000005 02 7fffffff", /2147483647 exceeds the limit of 1024/);
  check("0000000d 21 00000002 00000002 00000005", /past the end of its frame/);
});

test("the hello of another version is read as far as it is sure", () => {
  const strange = Buffer.from("00000007 01 0002 ffffffff".replaceAll(" ", ""), "hex");
  assert.deepEqual(decodeAll(strange), [
    { type: "hello", version: 2, name: "", address: "", zone: "" },
  ]);
});

test("a restricted decoder rejects other types before reading them", () => {
  const decoder = new Decoder({ only: new Set(["hello"]) });
  decoder.push(encode({ ...sampleMessages.found, content: new Uint8Array(10) }).subarray(0, 5));
  assert.throws(() => decoder.next(), /found message is not allowed here/);
});

test("long human-readable text is truncated between characters", () => {
  const [bye] = decodeAll(encode({ type: "bye", reason: "ö".repeat(5000) }));
  assert.match((bye as MessageOf<"bye">).reason, /^ö{300,512}$/);
});

test("an invalid outgoing message fails an assertion and is not sent", () => {
  const check = (message: ControlMessage): void => {
    assert.throws(() => encode(message), { name: "AssertionError" });
  };
  check({ ...sampleMessages.found, content: new Uint8Array(inlineBytesMax + 1) });
  check({ type: "got", channel: 1, piece: -1 });
  check({ type: "got", channel: 1, piece: 1.5 });
  check({ type: "got", channel: 2 ** 32, piece: 1 });
});

test("the largest part of a piece fits", () => {
  const content = Buffer.alloc(dataBytesMax, 5);
  const [part] = decodeAll(frameOf({ type: "data", channel: 1, piece: 2, offset: 0, content }));
  assert.ok(part?.type === "data" && content.equals(part.content));
});
