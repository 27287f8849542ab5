// The cluster's certificate authority on a supernode: creates or opens the key directory (see
// identity.ts) and admits nodes. Copies of the directory form one cluster, because only the
// eviction list ever changes.

import { generateKeyPair, type KeyObject, X509Certificate } from "node:crypto";
import { mkdir } from "node:fs/promises";
import { promisify } from "node:util";
import { type Env, earliestTimeMs, err, errorMessage, IoError, ok, type Result } from "@sampan/env";
import { Reloadable } from "@sampan/env/async";
import type { MessageOf, NodeId } from "../wire/messages.ts";
import { fingerprintOf, isIssuedBy, nodeIdOf, publicKeyBytes, readIssued } from "./certificate.ts";
import { evictionReason, readEvicted } from "./evictions.ts";
import type { NodeIdentity, Registrar, Signer, Verifier } from "./identity.ts";
import { drawIssuerId, hasIssuerId } from "./issuer-id.ts";
import { type JoinToken, joinKeyBytes, tokenFault, writeJoinToken } from "./join-token.ts";
import { createDirectory, type Files, readFiles } from "./key-files.ts";
import {
  createNodeKey,
  type KeyPair,
  provesKey,
  readKeyPair,
  readNodeKey,
  writePrivateKey,
} from "./node-key.ts";
import { createSigner, createVerifier } from "./signing.ts";
import { authorityValidity, certificateLifeMs, isRenewalDue, nodeValidity } from "./validity.ts";

/** Poll interval of the eviction list. */
const evictionPollMs = 1_000;
const unproven = "the node did not prove that it has its private key";
const unknown =
  "this supernode has no record of issuing the node's expired certificate: join again with a new token";

export interface Cluster extends Registrar {
  readonly signer: Signer;
  readonly verifier: Verifier;
  /**
   * Returns this supernode's identity, with a new certificate whenever one is due. Each
   * process generates its own key, so copies of the directory never share a node ID.
   */
  identity(): NodeIdentity;
  /** Creates a token that admits any number of agents until it expires. */
  createToken(lifeMs: number): JoinToken;
  readonly evicted?: ReadonlySet<NodeId>;
  /** Polls the eviction list and the join key until the signal aborts. `changed` is for the list. */
  followEvictions(changed: () => void, signal: AbortSignal): Promise<void>;
}

const fileNames = ["authority.key", "authority.crt", "signing.key", "join.key"] as const;
type ClusterFiles = Files<(typeof fileNames)[number]>;

/**
 * Opens the cluster, or creates one if the directory is missing or empty. Throws IoError
 * `incomplete` or `corrupt`, without changing anything, if its files are invalid.
 */
export async function openCluster(
  env: Env,
  directory: string,
  issuerId: Buffer = drawIssuerId(env),
): Promise<Cluster> {
  let files = await readCluster(directory);
  if (files === null) {
    const drawn = await drawCluster(env);
    const made = await createDirectory(env, directory, drawn);
    if (made) env.log.info("created a new P2P cluster", { directory });
    files = made ? drawn : await readCluster(directory);
  }
  if (files === null)
    throw new IoError("incomplete", `cannot create a cluster in ${directory}: it is not empty`);
  return await openWith(env, readClusterKeys(directory, files), directory, issuerId);
}

/**
 * Opens the cluster whose keys are in `keys`, which may be read-only, and never creates one. The
 * eviction list is in `directory`. Throws IoError `incomplete`, `corrupt` or `io`.
 */
export async function openExistingCluster(
  env: Env,
  keys: string,
  directory: string,
  issuerId: Buffer = drawIssuerId(env),
): Promise<Cluster> {
  const files = await readFiles(keys, fileNames);
  if (files === null) {
    const next = "correct --cluster-keys, or create them with `sampan supernode keys DIR`";
    throw new IoError("incomplete", `${keys} has no cluster keys: ${next}`);
  }
  const read = readClusterKeys(keys, files);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  return await openWith(env, read, directory, issuerId);
}

/** Writes the keys of a new cluster. Returns false, and writes nothing, if `directory` has files. */
export async function createClusterKeys(env: Env, directory: string): Promise<boolean> {
  return await createDirectory(env, directory, await drawCluster(env));
}

async function openWith(
  env: Env,
  keys: ClusterKeys,
  directory: string,
  issuerId: Buffer,
): Promise<Cluster> {
  const { writeCertificate } = await import("./certificate-writer.ts");
  const evicted = await readEvicted(directory);
  const ownKey = await createNodeKey();
  return new OpenCluster(env, { ...keys, writeCertificate, ownKey, directory, evicted, issuerId });
}

async function readCluster(directory: string): Promise<ClusterFiles | null> {
  try {
    return await readFiles(directory, fileNames);
  } catch (error) {
    const next = "copy it from another supernode, or empty the directory and join all nodes again";
    if (!(error instanceof IoError) || error.code !== "incomplete") throw error;
    throw new IoError("incomplete", `${error.message}: ${next}`, error);
  }
}

type WriteCertificate = typeof import("./certificate-writer.ts").writeCertificate;

async function drawCluster(env: Env): Promise<ClusterFiles> {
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

interface ClusterKeys {
  readonly keysDirectory: string;
  readonly authority: KeyPair;
  readonly authorityPem: string;
  readonly certificate: X509Certificate;
  readonly signingKey: KeyPair;
  readonly joinKey: Buffer;
}

function readClusterKeys(directory: string, files: ClusterFiles): ClusterKeys {
  try {
    const authority = readKeyPair(files["authority.key"]);
    const authorityPem = files["authority.crt"];
    const certificate = new X509Certificate(authorityPem);
    const signingKey = readKeyPair(files["signing.key"]);
    const joinKey = Buffer.from(files["join.key"], "base64");
    const fault = keyFault({ authority, certificate, signingKey, joinKey });
    if (fault !== null) throw new Error(fault);
    return { keysDirectory: directory, authority, authorityPem, certificate, signingKey, joinKey };
  } catch (error) {
    const what = `invalid cluster keys in ${directory}: ${errorMessage(error)}`;
    throw new IoError("corrupt", `${what}; copy it from another supernode`, error);
  }
}

async function readJoinKey(directory: string): Promise<Result<Buffer, string>> {
  const files = await readFiles(directory, ["join.key"]);
  const key = Buffer.from(files?.["join.key"] ?? "", "base64");
  if (key.length === joinKeyBytes) return ok(key);
  return err(`join.key in ${directory} must contain ${joinKeyBytes} bytes`);
}

function keyFault(keys: Omit<ClusterKeys, "authorityPem" | "keysDirectory">): string | null {
  const { authority, certificate, signingKey, joinKey } = keys;
  if (!certificate.checkPrivateKey(authority.privateKey)) {
    return "authority.key does not match authority.crt";
  }
  if (authority.publicKey.asymmetricKeyType !== "ec") return "authority.key is not an ECDSA key";
  if (!certificate.ca || !isIssuedBy(certificate, certificate)) {
    return "authority.crt is not a self-signed CA certificate";
  }
  const isSigningKey = signingKey.publicKey.asymmetricKeyType === "ed25519";
  if (!isSigningKey) return "signing.key is not an Ed25519 key";
  return joinKey.length === joinKeyBytes ? null : `join.key must contain ${joinKeyBytes} bytes`;
}

function isSame(before: ReadonlySet<NodeId>, now: ReadonlySet<NodeId>): boolean {
  return before.size === now.size && [...before].every((node) => now.has(node));
}

interface OpenClusterDeps extends ClusterKeys {
  readonly writeCertificate: WriteCertificate;
  readonly ownKey: KeyPair;
  readonly directory: string;
  readonly issuerId: Buffer;
  readonly evicted: ReadonlySet<NodeId>;
}

class OpenCluster implements Cluster {
  readonly signer: Signer;
  readonly verifier: Verifier;
  readonly #env: Env;
  readonly #deps: OpenClusterDeps;
  readonly #fingerprint: Buffer;
  readonly #signingKeyPem: string;
  readonly #joinKey: Reloadable<Buffer>;
  #identity: NodeIdentity | null = null;
  #evicted: ReadonlySet<NodeId>;

  constructor(env: Env, deps: OpenClusterDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#evicted = deps.evicted;
    const read = () => readJoinKey(deps.keysDirectory);
    this.#joinKey = new Reloadable(env, { noun: "join key", first: deps.joinKey, read });
    this.#fingerprint = fingerprintOf(deps.certificate);
    const { privateKey, publicKey } = deps.signingKey;
    this.#signingKeyPem = publicKey.export({ type: "spki", format: "pem" }).toString();
    this.signer = createSigner(writePrivateKey(privateKey));
    this.verifier = createVerifier(this.#signingKeyPem);
  }

  identity(): NodeIdentity {
    const now = this.#env.clock.now();
    if (this.#identity === null || isRenewalDue(this.#identity, now)) {
      this.#identity = this.#ownIdentity(now);
    }
    return this.#identity;
  }

  createToken(lifeMs: number): JoinToken {
    const key = this.#joinKey.current;
    return writeJoinToken(this.#env, { lifeMs, authority: this.#fingerprint, key });
  }

  admit(join: MessageOf<"join">): Result<MessageOf<"joined">, string> {
    const cluster = { authority: this.#fingerprint, key: this.#joinKey.current };
    const fault = tokenFault(join.token, cluster, this.#env.clock.now());
    if (fault !== null) return err(fault);
    const key = readNodeKey(join.publicKey);
    if (key === null || !provesKey(join, key)) return err(unproven);
    const node = nodeIdOf(publicKeyBytes(key));
    const refusal = this.refusal(node);
    if (refusal !== null) return err(refusal);
    this.#env.log.info("a node joined", { node });
    return ok(this.#joined(key));
  }

  rejoin({ certificate, proof }: MessageOf<"rejoin">): Result<MessageOf<"joined">, string> {
    const known = readIssued(certificate, this.#deps.authorityPem);
    if (known?.role !== "agent")
      return err("the certificate is not that of an agent of this cluster");
    const { publicKey, serialNumber } = new X509Certificate(certificate);
    if (!provesKey({ token: certificate, proof }, publicKey)) return err(unproven);
    const refusal = this.refusal(known.node);
    if (refusal !== null) return err(refusal);
    const nowMs = this.#env.clock.now();
    // A clock that is not set cannot tell whether a certificate has expired.
    if (known.expiresMs < nowMs || nowMs < Math.min(earliestTimeMs, known.startsMs)) {
      if (!hasIssuerId(serialNumber, this.#deps.issuerId)) return err(unknown);
      this.#env.log.info("a node returned after its certificate expired", { node: known.node });
    }
    return ok(this.#joined(publicKey));
  }

  renew(node: NodeId, renew: MessageOf<"renew">): Result<MessageOf<"joined">, string> {
    const key = readNodeKey(renew.publicKey);
    if (key === null || nodeIdOf(publicKeyBytes(key)) !== node) {
      return err("cannot renew the certificate: the key belongs to a different node");
    }
    const refusal = this.refusal(node);
    return refusal === null ? ok(this.#joined(key)) : err(refusal);
  }

  get evicted(): ReadonlySet<NodeId> {
    return this.#evicted;
  }

  refusal(node: NodeId): string | null {
    return this.#evicted.has(node) ? evictionReason(node) : null;
  }

  async followEvictions(changed: () => void, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#env;
    let failure: string | null = null;
    while (!signal.aborted) {
      try {
        const before = this.#evicted;
        this.#evicted = await readEvicted(this.#deps.directory);
        failure = null;
        if (!isSame(before, this.#evicted)) {
          log.info("the list of evicted nodes changed", { evicted: [...this.#evicted] });
          changed();
        }
      } catch (error) {
        // The previous list stays in effect.
        const reason = errorMessage(error);
        if (reason !== failure) log.warn("cannot read the list of evicted nodes", { reason });
        failure = reason;
      }
      await this.#joinKey.latest();
      await clock.sleep(evictionPollMs, signal).catch(() => undefined);
    }
  }

  #joined(key: KeyObject): MessageOf<"joined"> {
    const certificate = this.#certify(key, "agent");
    const { authorityPem: authority } = this.#deps;
    return { type: "joined", certificate, authority, signingKey: this.#signingKeyPem };
  }

  #ownIdentity(now: number): NodeIdentity {
    const { ownKey, authorityPem } = this.#deps;
    return {
      node: nodeIdOf(publicKeyBytes(ownKey.publicKey)),
      role: "supernode",
      // Include the CA certificate, because a joining node has only its fingerprint.
      certificate: this.#certify(ownKey.publicKey, "supernode") + authorityPem,
      key: writePrivateKey(ownKey.privateKey),
      authority: authorityPem,
      verifier: this.verifier,
      expiresMs: now + certificateLifeMs,
    };
  }

  #certify(publicKey: KeyObject, role: NodeIdentity["role"]): string {
    const { authority, certificate, writeCertificate } = this.#deps;
    return writeCertificate(this.#env.random, {
      subject: [role, nodeIdOf(publicKeyBytes(publicKey))],
      issuer: certificate,
      ...nodeValidity(this.#env.clock.now()),
      publicKey,
      issuerKeys: authority,
      use: "node",
      serialSuffix: this.#deps.issuerId,
    });
  }
}
