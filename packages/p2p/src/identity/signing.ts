// Signs and verifies tickets, piece hashes and digests with the cluster's Ed25519 key.
//
//   ticket   expires u48 (ms since the epoch) · node 16 bytes · opening u32 · sure u8
//            · digest (text) · signature 64 bytes
//   hashes   only the signature; the signed fields are sent separately
//   digest   the same for all piece hashes of a blob, which the receiver has computed itself
//
// Numbers are big-endian. Each kind is signed with its own prefix, so a signature of one kind is
// never valid for another.

import {
  createHash,
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  sign,
  verify,
} from "node:crypto";
import { assert, err, ok } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { parseSwarmId } from "../wire/file-id.ts";
import type { NodeId } from "../wire/messages.ts";
import { pemBlocks } from "./certificate.ts";
import {
  clockSkewMs,
  type PieceHashes,
  type Signer,
  type Ticket,
  type TicketFault,
  type Verifier,
} from "./identity.ts";

const ticketPrefix = "sampan ticket 2\0";
const hashesPrefix = "sampan piece hashes 1\0";
const digestPrefix = "sampan verified digest 1\0";
const keyedHashPrefix = "sampan keyed hash 1\0";
const expiresBytes = 6;
const nodeBytes = 16;
const trustBytes = 4 + 1;
const signatureBytes = 64;

/** Size of the cache of valid signatures. Neighbours often send the same ones. */
const rememberedMax = 4096;
/** Issued tickets that have not come back. Beyond this, the oldest is verified like any other. */
const issuedMax = 65_536;

/** `key` is the Ed25519 private key as PEM. */
export function createSigner(key: string): Signer {
  const privateKey = createPrivateKey(key);
  return {
    ticket: (ticket) => {
      const content = ticketContent(ticket);
      return Buffer.concat([content, sign(null, withPrefix(ticketPrefix, content), privateKey)]);
    },
    hashes: (hashes) => sign(null, hashesContent(hashesPrefix, hashes), privateKey),
    digest: (blob) => sign(null, hashesContent(digestPrefix, { ...blob, first: 0 }), privateKey),
    // Ed25519 signatures are deterministic.
    keyedHash: (content) => {
      const signature = sign(null, withPrefix(keyedHashPrefix, content), privateKey);
      return createHash("sha256").update(signature).digest();
    },
  };
}

/** `keys` are the accepted Ed25519 public keys as PEM. The first is the one that signs now. */
export function createVerifier(keys: string | (() => string)): Verifier {
  const good = new AcceptedKeys(typeof keys === "string" ? () => keys : keys);
  return {
    ticket: (bytes, expected, now) => {
      const content = bytes.subarray(0, -signatureBytes);
      const ticket = readTicket(content);
      if (ticket === null) return err("malformed");
      const signature = bytes.subarray(-signatureBytes);
      if (!good.has(withPrefix(ticketPrefix, content), signature)) return err("forged");
      const fault = faultOf(ticket, expected, now);
      return fault === null ? ok(ticket) : err(fault);
    },
    hashes: (hashes, signature) => good.has(hashesContent(hashesPrefix, hashes), signature),
    isOutdated: (hashes, signature) =>
      good.hasRotated && !good.current[0]?.has(hashesContent(hashesPrefix, hashes), signature),
    digest: (blob, signature) =>
      good.has(hashesContent(digestPrefix, { ...blob, first: 0 }), signature),
    openingOf: (ticket) =>
      ticket.length === 0 ? 0 : (readTicket(ticket.subarray(0, -signatureBytes))?.opening ?? 0),
    isSure: (ticket) => readTicket(ticket.subarray(0, -signatureBytes))?.isSure === true,
  };
}

/** Reads a ticket's expiry without verifying it. Returns null if the ticket is too short. */
export function ticketExpiresMs(ticket: Uint8Array): number | null {
  if (ticket.length < expiresBytes) return null;
  let expiresMs = 0;
  for (let at = 0; at < expiresBytes; at++) expiresMs = expiresMs * 256 + (ticket[at] ?? 0);
  return expiresMs;
}

interface Keys {
  readonly signer: Signer;
  readonly verifier: Verifier;
}

/**
 * A supernode gets each ticket back when the node enters the swarm. The returned verifier recognizes
 * the exact bytes that the returned signer has issued, which spares it the check of their signature.
 */
export function recognizingOwnTickets({ signer, verifier }: Keys): Keys {
  const issued = new BoundedCache<string, Ticket>({ max: issuedMax });
  const keyOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");
  const issue: Signer["ticket"] = (ticket) => {
    const bytes = signer.ticket(ticket);
    issued.set(keyOf(bytes), ticket);
    return bytes;
  };
  const check: Verifier["ticket"] = (bytes, expected, now) => {
    const key = keyOf(bytes);
    const own = issued.peek(key);
    issued.delete(key);
    const isValid = own !== undefined && faultOf(own, expected, now) === null;
    return isValid ? ok(own) : verifier.ticket(bytes, expected, now);
  };
  return { signer: { ...signer, ticket: issue }, verifier: { ...verifier, ticket: check } };
}

function faultOf(
  ticket: Ticket,
  expected: Pick<Ticket, "digest" | "node">,
  now: number,
): TicketFault | null {
  if (ticket.node !== expected.node) return "other-node";
  if (ticket.digest !== expected.digest) return "other-digest";
  return now > ticket.expiresMs + clockSkewMs ? "expired" : null;
}

function ticketContent({ digest, expiresMs, isSure, node, opening }: Ticket): Buffer {
  const numbers = Buffer.alloc(expiresBytes);
  numbers.writeUIntBE(expiresMs, 0, expiresBytes);
  const trust = Buffer.alloc(trustBytes);
  trust.writeUInt32BE(opening, 0);
  trust.writeUInt8(isSure ? 1 : 0, 4);
  const nodeRaw = Buffer.from(node, "hex");
  assert(nodeRaw.length === nodeBytes, `${node} is not a node ID`);
  return Buffer.concat([numbers, nodeRaw, trust, Buffer.from(digest)]);
}

function readTicket(content: Uint8Array): Ticket | null {
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
  const trustStart = expiresBytes + nodeBytes;
  const textStart = trustStart + trustBytes;
  const digest = parseSwarmId(bytes.toString("latin1", textStart));
  if (!digest.ok) return null;
  return {
    digest: digest.value,
    node: bytes.toString("hex", expiresBytes, trustStart) as NodeId,
    opening: bytes.readUInt32BE(trustStart),
    isSure: bytes.readUInt8(trustStart + 4) === 1,
    expiresMs: bytes.readUIntBE(0, expiresBytes),
  };
}

function hashesContent(prefix: string, { digest, bytes, first, hashes }: PieceHashes): Buffer {
  const numbers = Buffer.alloc(6 + 4);
  numbers.writeUIntBE(bytes, 0, 6);
  numbers.writeUInt32BE(first, 6);
  return withPrefix(prefix, numbers, Buffer.from(`${digest}\0`), hashes);
}

function withPrefix(prefix: string, ...parts: Uint8Array[]): Buffer {
  return Buffer.concat([Buffer.from(prefix), ...parts]);
}

class AcceptedKeys {
  readonly #read: () => string;
  readonly #firstPem: string;
  #pem: string;
  #keys: readonly GoodSignatures[];

  /** Throws if a key is malformed. */
  constructor(read: () => string) {
    this.#read = read;
    this.#firstPem = read();
    this.#pem = this.#firstPem;
    this.#keys = parseKeys(this.#pem);
  }

  get current(): readonly GoodSignatures[] {
    const pem = this.#read();
    if (pem !== this.#pem) this.#keys = parseKeys(pem);
    this.#pem = pem;
    return this.#keys;
  }

  /** False while this process has accepted only one key. */
  get hasRotated(): boolean {
    return this.current.length > 1 || this.#pem !== this.#firstPem;
  }

  has(content: Uint8Array, signature: Uint8Array): boolean {
    return this.current.some((key) => key.has(content, signature));
  }
}

function parseKeys(pem: string): GoodSignatures[] {
  const [first = pem, ...others] = pemBlocks(pem);
  return [first, ...others].map((key) => new GoodSignatures(createPublicKey(key)));
}

/** Caches valid signatures. A verification takes 0.1 ms, and a cache hit a hundredth of that. */
class GoodSignatures {
  readonly #key: KeyObject;
  readonly #remembered = new BoundedCache<string, true>({ max: rememberedMax });

  constructor(key: KeyObject) {
    this.#key = key;
  }

  has(content: Uint8Array, signature: Uint8Array): boolean {
    if (signature.length !== signatureBytes) return false;
    const name = createHash("sha256").update(signature).update(content).digest("base64");
    if (this.#remembered.has(name)) return true;
    if (!verify(null, content, this.#key, signature)) return false;
    this.#remembered.set(name, true);
    return true;
  }
}
