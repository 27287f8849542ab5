// Encodes and decodes frames from one table of message layouts. Type numbers are part of the
// protocol: never change or reuse one. 11, 44, 48 and 87 are retired.

import { assert } from "@sampan/env";
import { blockForms } from "./block-messages.ts";
import { conditionForms } from "./condition-messages.ts";
import { deltaForms } from "./delta-messages.ts";
import { divisionForms } from "./division-messages.ts";
import { featureNameBytesMax, featuresMax } from "./features.ts";
import {
  bytes,
  digest,
  encodedOnce,
  FrameError,
  FrameReader,
  FrameWriter,
  flag,
  list,
  nodeId,
  padded,
  pieceOrAny,
  record,
  text,
  trailing,
  truncatedText,
  u16,
  u32,
  u48,
} from "./fields.ts";
import { fileForms, swarmId } from "./file-messages.ts";
import {
  channel,
  credential,
  type Form,
  type Forms,
  form,
  headerBytesMax,
  nameBytesMax,
  pem,
  request,
  ticket,
} from "./forms.ts";
import { holderForms } from "./holder-messages.ts";
import { imageForms } from "./image-messages.ts";
import { keyForms } from "./key-messages.ts";
import { loginForms } from "./login-messages.ts";
import {
  frameBytesMax,
  inlineBytesMax,
  type Message,
  type MessageOf,
  type MessageType,
  type PeerAddress,
  type UpstreamFields,
  upstreamsMax,
  wireVersion,
} from "./messages.ts";
import { preheatForms } from "./preheat-messages.ts";
import { referrersForms } from "./referrers-messages.ts";
import { receipt, rollOutForms } from "./roll-out-messages.ts";
import { runningForms } from "./running-messages.ts";
import { standbyForms } from "./standby-messages.ts";
import { startForms } from "./start-messages.ts";
import { streamForms } from "./stream-messages.ts";

/** Any message except `data`, whose content is sent without copying. */
export type ControlMessage = Exclude<Message, { type: "data" }>;
type ControlMessageType = ControlMessage["type"];

/** Frame header: length u32 · type u8. */
export const headBytes = 5;
/** The fields before a `data` frame's content: channel u32 · piece u32 · offset u32. */
export const dataFieldsBytes = 12;
export const dataNumber = 37;

/** Maximum piece indexes per message. Longer lists must be split. */
export const piecesMax = 16_384;
export const peersMax = 256;
export const hashesMax = 1024;
const supernodesMax = 64;
/** A bitfield of 262,144 pieces, which is a blob of 1 TiB. */
const pieceSetBytesMax = 32 * 1024;
const manifestBytesMax = frameBytesMax - 2 * 1024;

const piece = u32;
const codec = text(featureNameBytesMax);
const pieces = list(u32, piecesMax);
const publicKey = bytes(512);
const signature = bytes(128);
const address = text(300);
const zone = text(nameBytesMax);
const peers = list(encodedOnce(record<PeerAddress>({ node: nodeId, address, zone })), peersMax);

const blobFields = {
  request,
  registry: text(nameBytesMax),
  repository: text(nameBytesMax),
  digest,
  credential,
};

const manifestFields = {
  request,
  registry: text(nameBytesMax),
  repository: text(nameBytesMax),
  reference: text(nameBytesMax),
  head: flag,
  accept: text(headerBytesMax),
  credential,
};

const forms: Forms<ControlMessage> = {
  ...conditionForms,
  ...divisionForms,
  ...fileForms,
  ...imageForms,
  ...keyForms,
  ...loginForms,
  ...referrersForms,
  ...blockForms,
  ...deltaForms,
  ...holderForms,
  ...preheatForms,
  ...rollOutForms,
  ...runningForms,
  ...standbyForms,
  ...startForms,
  ...streamForms,
  hello: form(1, { version: u16, name: truncatedText(nameBytesMax), address, zone }),
  bye: form(2, { reason: truncatedText(1024) }),
  ping: form(3, { number: u32 }),
  pong: form(4, { number: u32 }),
  features: form(5, { names: list(text(featureNameBytesMax), featuresMax) }),
  clock: form(6, { nowMs: u48 }),
  certificate: form(7, { certificate: pem }),

  rejoin: form(9, { certificate: pem, proof: signature }),
  join: form(10, { token: text(1024), publicKey, proof: signature }),
  joined: form(12, { certificate: pem, authority: pem, signingKey: pem }),
  supernodes: form(13, { addresses: list(address, supernodesMax) }),
  upstreams: form(14, {
    upstreams: list(
      record<UpstreamFields>({ registry: text(nameBytesMax), host: text(nameBytesMax) }),
      upstreamsMax,
    ),
  }),

  find: form(20, { ...blobFields, expectedBytes: trailing(u48) }),
  "find-part": form(28, blobFields),
  "find-size": form(18, blobFields),
  found: form(21, { request, bytes: u48, ticket, content: bytes(inlineBytesMax) }),
  manifest: form(22, manifestFields),
  "preheat-manifest": form(26, manifestFields),
  "manifest-found": form(23, {
    request,
    mediaType: text(nameBytesMax),
    digest,
    bytes: u48,
    content: bytes(manifestBytesMax),
    receipt,
    isRecalled: trailing(flag),
  }),
  refused: form(24, {
    request,
    status: u16,
    challenge: text(headerBytesMax),
    message: truncatedText(4096),
    cause: text(featureNameBytesMax),
  }),
  delayed: form(19, { request, status: u16, retryAfterMs: u32, message: truncatedText(4096) }),
  waits: form(25, { request }),
  "request-waits": form(29, { request }),
  trace: form(27, { request, traceparent: text(nameBytesMax) }),

  enter: form(30, { channel, digest: swarmId, bytes: u48, ticket, have: bytes(pieceSetBytesMax) }),
  ticket: form(31, { channel, ticket }),
  leave: form(32, { channel }),
  have: form(33, { channel, pieces }),
  offer: form(34, { channel, piece: pieceOrAny }),
  take: form(35, { channel, piece }),
  pass: form(36, { channel }),
  got: form(38, { channel, piece }),
  cancel: form(39, { channel, piece }),
  abort: form(40, { channel, piece }),
  hashes: form(41, { channel, first: piece, hashes: bytes(32 * hashesMax), signature }),
  "ask-hashes": form(42, { channel, first: piece, count: u32 }),
  void: form(43, { channel }),
  request: form(46, { channel, piece, codec: padded(codec) }),
  piece: form(47, { channel, piece, codec, bytes: u32, isSigned: flag }),
  "offer-run": form(100, { channel, piece: pieceOrAny, count: u16 }),
  "request-run": form(101, { channel, piece, count: u16, codec: padded(codec) }),
  "ask-digest": form(56, { channel }),
  "signed-digest": form(57, { channel, signature }),
  want: form(55, { channel, first: piece, count: u32, only: flag }),

  seek: form(50, { channel }),
  peers: form(51, { channel, peers, rarest: pieces }),
  "ask-neighbours": form(150, {}),
  neighbours: form(151, { peers }),
  "ask-source": form(52, { channel, pieces: u32 }),
  "grant-source": form(53, { channel, pieces: u32 }),
  "swarm-waits": form(59, { channel }),
  "passed-through": form(139, { digest, bytes: u48 }),
  "ask-list": form(130, { channel }),
  "list-pending": form(131, { channel }),
  "piece-list": form(132, {
    channel,
    registry: text(nameBytesMax),
    first: piece,
    hashes: bytes(32 * hashesMax),
  }),
  progress: form(54, {
    channel,
    fromPeers: u48,
    fromSupernode: u48,
    fromSource: u48,
    sent: u48,
  }),
};

const typesByNumber: ReadonlyMap<number, ControlMessageType> = new Map(
  Object.entries(forms).map(([type, { number }]) => [number, type as ControlMessageType]),
);
assert(typesByNumber.size === Object.keys(forms).length, "two messages share a type number");

export function encode(message: ControlMessage): Buffer {
  const { number, fields }: Form<object> = forms[message.type];
  const writer = new FrameWriter(256);
  writer.number(0, headBytes - 1);
  writer.number(number, 1);
  fields.write(writer, message);
  const frame = writer.finish();
  assert(frame.length <= frameBytesMax, `${message.type} message too large: ${frame.length} bytes`);
  frame.writeUInt32BE(frame.length - headBytes + 1, 0);
  return frame;
}

/** Encodes the part of a `data` frame that precedes the content. */
export function encodeDataHead(message: MessageOf<"data">): Buffer {
  const head = Buffer.allocUnsafe(headBytes + dataFieldsBytes);
  head.writeUInt32BE(1 + dataFieldsBytes + message.content.length, 0);
  head[4] = dataNumber;
  head.writeUInt32BE(message.channel, 5);
  head.writeUInt32BE(message.piece, 9);
  head.writeUInt32BE(message.offset, 13);
  return head;
}

/** Returns the message type for a type number. Throws FrameError if it is unknown. */
export function typeOf(number: number): MessageType {
  const type = number === dataNumber ? "data" : typesByNumber.get(number);
  if (type === undefined) throw new FrameError(`unknown message type ${number}`);
  return type;
}

/** Decodes the bytes that follow the type number. Throws FrameError. */
export function decode(type: ControlMessageType, body: Buffer): ControlMessage {
  const reader = new FrameReader(body);
  if (type === "hello") {
    // In other protocol versions, only the leading version field has a known layout.
    const version = new FrameReader(body).number(2);
    if (version !== wireVersion) return { type, version, name: "", address: "", zone: "" };
  }
  const fields = forms[type].fields.read(reader);
  if (reader.left > 0) throw new FrameError(`${reader.left} trailing bytes in ${type} message`);
  return { type, ...fields } as ControlMessage;
}

/** Returns the maximum body size of a control message. */
export function bodyBytesMax(type: ControlMessageType): number {
  return Math.min(forms[type].fields.bytesMax, frameBytesMax - headBytes);
}
