// One generation of a cluster's keys: how it is drawn, and how it is read from its files.

import { createHash, generateKeyPair, X509Certificate } from "node:crypto";
import { promisify } from "node:util";
import type { Env } from "@sampan/env";
import { tryParseJson } from "@sampan/env/parse";
import { endorse } from "../wire/endorsements.ts";
import { type Endorsement, endorsementsMax } from "../wire/key-messages.ts";
import { fingerprintOf, isIssuedBy, nodeIdOf, publicKeyBytes } from "./certificate.ts";
import { joinKeyBytes } from "./join-token.ts";
import type { Files } from "./key-files.ts";
import { createNodeKey, type KeyPair, readKeyPair, writePrivateKey } from "./node-key.ts";
import { authorityValidity } from "./validity.ts";

export const keyFileNames = ["authority.key", "authority.crt", "signing.key", "join.key"] as const;
export type KeyFiles = Files<(typeof keyFileNames)[number]> & { readonly "lineage.key"?: string };

export interface EarlierAuthority extends Endorsement {
  readonly id: string;
  readonly isRevoked: boolean;
}

/** The content of lineage.key, which exists from the first rotation on. */
interface Lineage {
  /** Ties this file to the others, which an operator may have replaced. */
  readonly keysHash: string;
  /** The number of rotations so far. */
  readonly generation: number;
  readonly createdMs: number | null;
  /** The key of keyed hashes. They name cached files, so only a revocation replaces it. */
  readonly namingKey: string;
  /** Oldest first. */
  readonly earlier: readonly EarlierAuthority[];
}

export interface KeySet extends Lineage {
  /** The CA's fingerprint, in hexadecimal. */
  readonly id: string;
  readonly files: KeyFiles;
  readonly authority: KeyPair;
  readonly certificate: X509Certificate;
  /** The public half of signing.key, as PEM. */
  readonly verifyingKey: string;
}

export async function drawKeyFiles(env: Env): Promise<KeyFiles> {
  const { writeCertificate } = await import("./certificate-writer.ts");
  const authority = await createNodeKey();
  const signing = await promisify(generateKeyPair)("ed25519");
  const name = ["authority", nodeIdOf(publicKeyBytes(authority.publicKey))] as const;
  const certificate = writeCertificate(env.random, {
    subject: name,
    issuer: name,
    publicKey: authority.publicKey,
    issuerKeys: authority,
    ...authorityValidity(env.clock.now()),
    use: "authority",
  });
  return {
    "authority.key": writePrivateKey(authority.privateKey),
    "authority.crt": certificate,
    "signing.key": writePrivateKey(signing.privateKey),
    "join.key": `${Buffer.from(env.random.bytes(joinKeyBytes)).toString("base64")}\n`,
  };
}

/** Draws the next generation. Unless it revokes the earlier ones, it keeps the join key. */
export async function drawSuccessor(env: Env, old: KeySet, revokes: boolean): Promise<KeySet> {
  const { certificate, files, keysHash, namingKey } = parseKeySet(await drawKeyFiles(env));
  const endorsement = endorse(old.certificate, old.authority.privateKey, certificate);
  const lineage: Lineage = {
    keysHash,
    generation: old.generation + 1,
    createdMs: env.clock.now(),
    namingKey: revokes ? namingKey : old.namingKey,
    earlier: [...old.earlier, { ...endorsement, id: old.id, isRevoked: false }]
      .map((each) => ({ ...each, isRevoked: each.isRevoked || revokes }))
      .slice(-endorsementsMax),
  };
  const joinKey = (revokes ? files : old.files)["join.key"];
  return parseKeySet({ ...files, "join.key": joinKey, "lineage.key": JSON.stringify(lineage) });
}

/** Returns the record of `old` in the lineage of `keys`, if they descend from it. */
export function ancestorIn(keys: KeySet, old: KeySet): EarlierAuthority | undefined {
  return keys.earlier.find(({ id }) => id === old.id);
}

/** Throws an Error that says what is invalid. Entries that are not key files are dropped. */
export function parseKeySet(given: KeyFiles): KeySet {
  const names: readonly string[] = [...keyFileNames, "lineage.key"];
  const entries = Object.entries(given).filter(([name]) => names.includes(name));
  const files = Object.fromEntries(entries.map(([name, text]) => [name, String(text)])) as KeyFiles;
  const authority = readKeyPair(files["authority.key"]);
  const certificate = new X509Certificate(files["authority.crt"]);
  const signing = readKeyPair(files["signing.key"]).publicKey;
  check(
    certificate.checkPrivateKey(authority.privateKey),
    "authority.key does not match authority.crt",
  );
  check(authority.publicKey.asymmetricKeyType === "ec", "authority.key is not an ECDSA key");
  check(
    certificate.ca && isIssuedBy(certificate, certificate),
    "authority.crt is not a self-signed CA certificate",
  );
  check(signing.asymmetricKeyType === "ed25519", "signing.key is not an Ed25519 key");
  const joinKey = Buffer.from(files["join.key"], "base64");
  check(joinKey.length === joinKeyBytes, `join.key must contain ${joinKeyBytes} bytes`);
  const id = fingerprintOf(certificate).toString("hex");
  const verifyingKey = signing.export({ type: "spki", format: "pem" }).toString();
  const keysHash = createHash("sha256").update(id).update(verifyingKey).digest("hex");
  return { ...parseLineage(files, keysHash), id, files, authority, certificate, verifyingKey };
}

function parseLineage(files: KeyFiles, keysHash: string): Lineage {
  const { "lineage.key": text, "signing.key": namingKey } = files;
  const first = { keysHash, generation: 0, createdMs: null, namingKey, earlier: [] };
  if (text === undefined) return first;
  const lineage = tryParseJson(text) as Lineage;
  const isValid =
    Array.isArray(lineage?.earlier) &&
    lineage.earlier.length <= endorsementsMax &&
    lineage.earlier.every(
      ({ authority, signature }) => new X509Certificate(authority).ca && signature,
    ) &&
    Number.isInteger(lineage.generation) &&
    lineage.generation > 0 &&
    Number.isFinite(lineage.createdMs) &&
    readKeyPair(lineage.namingKey).publicKey.asymmetricKeyType === "ed25519";
  check(isValid, "lineage.key is damaged");
  return lineage.keysHash === keysHash ? lineage : first;
}

function check(isValid: boolean, fault: string): void {
  if (!isValid) throw new Error(fault);
}
