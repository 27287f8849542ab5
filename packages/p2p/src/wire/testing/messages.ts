// A sample message of each type.

import { parseDigest } from "@sampan/oci/model";
import { formatFileId } from "../file-id.ts";
import type { MessageOf, MessageType, NodeId } from "../messages.ts";
import { preheatSamples } from "./preheat-messages.ts";

const parsed = parseDigest(`sha256:${"0123456789abcdef".repeat(4)}`);
if (!parsed.ok) throw new Error(parsed.error);
const digest = parsed.value;
const node = "00112233445566778899aabbccddeeff" as NodeId;
const bytes = Uint8Array.of(1, 2, 3);
const channel = 7;
const request = 4_000_000_000;
const piece = 399;
const authorization = { credential: "Bearer é\u{1f6a3}" };
const image = { registry: "registry.example:5000", repository: "library/sampan" };

export const sampleMessages: { readonly [Type in MessageType]: MessageOf<Type> } = {
  ...preheatSamples,
  holds: { type: "holds", added: [digest], removed: [] },
  "read-held": { type: "read-held", request, digest, bytes: 9, start: 1, end: 4 },
  "held-part": { type: "held-part", request, content: bytes },
  hello: { type: "hello", version: 1, name: "node-1", address: ":4005", zone: "eu/rack-3" },
  bye: { type: "bye", reason: "the node is shutting down" },
  ping: { type: "ping", number: 1 },
  pong: { type: "pong", number: 2 },
  features: { type: "features", names: ["files", "from-a-later-release"] },
  join: { type: "join", token: "join_x", publicKey: bytes, proof: bytes },
  renew: { type: "renew", publicKey: bytes },
  joined: { type: "joined", certificate: "a", authority: "b", signingKey: "c" },
  supernodes: { type: "supernodes", addresses: ["s2.example:8002", "[::1]:8002"] },
  "login-max-age": { type: "login-max-age", maxAgeMs: 86_400_000 },
  login: {
    type: "login",
    request: 7,
    registry: "r.example",
    repository: "team/app",
    credential: "Basic YTpi",
    isRefused: true,
    agoMs: 5,
  },
  "login-verdict": { type: "login-verdict", request: 7, isKnown: true, isAllowed: false, agoMs: 5 },
  "image-blocked": {
    type: "image-blocked",
    registry: "r.example",
    repository: "team/app",
    reference: "v1",
    status: 412,
  },
  upstreams: { type: "upstreams", upstreams: [{ registry: "docker.io", host: "mirror.example" }] },
  find: { type: "find", request, ...image, digest, ...authorization },
  found: { type: "found", request, bytes: 2 ** 40 + 1, ticket: bytes, content: new Uint8Array(0) },
  "preheat-manifest": {
    type: "preheat-manifest",
    request,
    ...image,
    reference: "latest",
    head: false,
    accept: "*/*",
    credential: "",
  },
  manifest: {
    type: "manifest",
    request,
    ...image,
    reference: "latest",
    head: true,
    accept: "*/*",
    ...authorization,
  },
  "manifest-found": {
    type: "manifest-found",
    request,
    mediaType: "application/json",
    digest,
    bytes: 3,
    content: bytes,
  },
  refused: { type: "refused", request, status: 401, challenge: 'Bearer realm="x"', message: "no" },
  delayed: { type: "delayed", request, status: 429, retryAfterMs: 55_000, message: "later" },
  waits: { type: "waits", request },
  "request-waits": { type: "request-waits", request },
  enter: { type: "enter", channel, digest, bytes: 1, ticket: bytes, have: bytes },
  ticket: { type: "ticket", channel, ticket: bytes },
  leave: { type: "leave", channel },
  have: { type: "have", channel, pieces: [0, piece, 2 ** 32 - 1] },
  offer: { type: "offer", channel, piece: -1 },
  take: { type: "take", channel, piece },
  pass: { type: "pass", channel },
  data: { type: "data", channel, piece, offset: 65_536, content: bytes },
  request: { type: "request", channel, piece, codec: "zstd", onDataLink: true },
  piece: { type: "piece", channel, piece, codec: "zstd", bytes: 9, isSigned: true },
  "data-link-accepted": { type: "data-link-accepted" },
  got: { type: "got", channel, piece },
  cancel: { type: "cancel", channel, piece },
  abort: { type: "abort", channel, piece },
  hashes: { type: "hashes", channel, first: piece, hashes: bytes, signature: bytes },
  "ask-hashes": { type: "ask-hashes", channel, first: piece, count: 2 },
  "find-file": {
    type: "find-file",
    request,
    url: "https://files.example/a?sig=1",
    headers: [{ name: "authorization", value: "Bearer x" }],
    filteredQueryParams: ["sig"],
    version: "v1",
  },
  "find-segment": {
    type: "find-segment",
    request,
    id: digest,
    registry: "a",
    offset: 1,
    bytesMax: 2,
  },
  "segment-found": {
    type: "segment-found",
    request,
    id: digest,
    start: 1,
    bytes: 2,
    ticket: bytes,
  },
  "read-position": { type: "read-position", id: digest, registry: "a", reader: 1, position: 2 },
  "digest-mismatch": { type: "digest-mismatch", id: digest, registry: "a" },
  "file-found": {
    type: "file-found",
    request,
    id: formatFileId(new Uint8Array(32)),
    bytes: 5,
    version: "v1",
    ranges: true,
    headers: [{ name: "etag", value: '"1"' }],
    ticket: bytes,
  },
  void: { type: "void", channel },
  trace: { type: "trace", request: 7, traceparent: `00-${"1".repeat(32)}-${"2".repeat(16)}-01` },
  "ask-digest": { type: "ask-digest", channel },
  "signed-digest": { type: "signed-digest", channel, signature: bytes },
  want: { type: "want", channel, first: piece, count: 2, only: true },
  seek: { type: "seek", channel },
  peers: {
    type: "peers",
    channel,
    rarest: [piece],
    peers: [{ node, address: "[::1]:4005", zone: "" }],
  },
  "ask-source": { type: "ask-source", channel, pieces: 3 },
  "swarm-waits": { type: "swarm-waits", channel },
  "grant-source": { type: "grant-source", channel, pieces: 0 },
  progress: {
    type: "progress",
    channel,
    fromPeers: 2 ** 33,
    fromSupernode: 1,
    fromSource: 0,
    sent: 5,
  },
};
