// An agent's cluster membership: it joins once, saves its credentials, and renews its certificate
// while it runs. Its directory holds:
//
//   node.key        ECDSA P-256, created before the first request and never replaced
//   authority.crt   the trusted CA
//   signing.pub     verifies tickets and piece hashes
//   node.crt        written last, so if it exists, the others do too

import { X509Certificate } from "node:crypto";
import { hostname } from "node:os";
import { type Env, errorMessage, IoError } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import { dialInTime } from "../wire/dial-in-time.ts";
import { requestToJoin } from "../wire/join-link.ts";
import type { Link } from "../wire/link.ts";
import type { MessageOf } from "../wire/messages.ts";
import { createDialer } from "../wire/tls-link.ts";
import { certificateLifeMs, renewalShare } from "./authority.ts";
import { fingerprintOf, isIssuedBy, publicKeyBytes, readCertificate } from "./certificate.ts";
import type { NodeIdentity } from "./identity.ts";
import { tokenFromJoinKeys } from "./join-keys.ts";
import { type ReadToken, readJoinToken } from "./join-token.ts";
import { readFiles, replaceFiles } from "./key-files.ts";
import {
  createNodeKey,
  type KeyPair,
  readKeyPair,
  writeJoin,
  writePrivateKey,
} from "./node-key.ts";
import { createVerifier } from "./signing.ts";

export interface JoinOptions {
  /** `host:port` of a supernode. */
  readonly address: string;
  /** Required for the first join, and again if the certificate has expired. */
  readonly token: string | null;
  /** A directory of join keys (join-keys.ts), which replace the token. */
  readonly joinKeys?: string | undefined;
  readonly directory: string;
}

export interface ClusterMember {
  /** Returns the current identity. Each renewal produces a new object. */
  identity(): NodeIdentity;
  /**
   * Renews the certificate until the signal aborts. `supernodes` is called at each renewal and
   * returns the `host:port` addresses to try.
   */
  run(supernodes: () => readonly string[], signal: AbortSignal): Promise<void>;
}

const renewalBackoff = { firstMs: 10_000, maxMs: 3_600_000 };
const answerMs = 10_000;

/**
 * Loads the saved identity, or joins through the supernode if there is no valid one. Throws IoError
 * `token` (missing, expired or damaged), `unreachable`, `refused`, `untrusted`, `version` or `io`.
 */
export async function joinCluster(
  env: Env,
  options: JoinOptions,
  signal: AbortSignal = new AbortController().signal,
): Promise<ClusterMember> {
  const key = await openKey(options.directory);
  const saved = await readSavedIdentity(options.directory, key);
  const { joinKeys } = options;
  const token =
    joinKeys === undefined ? options.token || null : await tokenFromJoinKeys(env, joinKeys);
  const identity =
    usable(env, saved, token) ?? (await join(env, { ...options, token, key }, signal));
  return new Member(env, { ...options, key, identity });
}

async function openKey(directory: string): Promise<KeyPair> {
  const saved = await readFiles(directory, ["node.key"]);
  if (saved !== null) return readKeyPair(saved["node.key"]);
  const key = await createNodeKey();
  await replaceFiles(directory, { "node.key": writePrivateKey(key.privateKey) });
  return key;
}

/** Returns null if the node never joined, or if its files are damaged or from two clusters. */
async function readSavedIdentity(directory: string, key: KeyPair): Promise<NodeIdentity | null> {
  const certificate = await readFiles(directory, ["node.crt"]);
  if (certificate === null) return null;
  const others = await readFiles(directory, ["authority.crt", "signing.pub"]);
  if (others === null) return null;
  try {
    return identityOf(key, {
      type: "joined",
      certificate: certificate["node.crt"],
      authority: others["authority.crt"],
      signingKey: others["signing.pub"],
    });
  } catch {
    // Joining again replaces all three files.
    return null;
  }
}

/** A valid token of another cluster means that the node should move to that cluster. */
function usable(env: Env, saved: NodeIdentity | null, token: string | null): NodeIdentity | null {
  if (saved === null || saved.expiresMs < env.clock.now()) return null;
  const read = token === null ? null : readJoinToken(token, env.clock.now());
  if (read === null || !read.ok) return saved;
  const authority = fingerprintOf(new X509Certificate(saved.authority));
  return authority.equals(read.value.authority) ? saved : null;
}

interface Joining extends JoinOptions {
  readonly key: KeyPair;
}

async function join(env: Env, joining: Joining, signal: AbortSignal): Promise<NodeIdentity> {
  const { address, directory, key } = joining;
  const token = requireValidToken(env, joining.token);
  const request = { address, authority: token.authority, name: hostname() };
  const joined = await requestToJoin(env, { ...request, join: writeJoin(token.text, key) }, signal);
  const identity = await saveIdentity(directory, key, joined);
  env.log.info("joined the cluster", { node: identity.node, supernode: address });
  return identity;
}

function requireValidToken(env: Env, text: string | null): ReadToken {
  if (text === null) {
    const what = "this node has not joined a cluster, or its certificate has expired";
    const next = "give it a join token (run `sampan supernode token` on a supernode's machine)";
    throw new IoError("token", `${what}: ${next}`);
  }
  const read = readJoinToken(text, env.clock.now());
  if (!read.ok) throw new IoError("token", read.error);
  return read.value;
}

async function saveIdentity(
  directory: string,
  key: KeyPair,
  joined: MessageOf<"joined">,
): Promise<NodeIdentity> {
  const identity = identityOf(key, joined);
  if (identity === null)
    throw new IoError(
      "refused",
      "the supernode sent a certificate that is not valid for this node",
    );
  await replaceFiles(directory, {
    "authority.crt": joined.authority,
    "signing.pub": joined.signingKey,
    "node.crt": joined.certificate,
  });
  return identity;
}

/** Returns null if the key, the certificate and the CA do not match. */
export function identityOf(key: KeyPair, joined: MessageOf<"joined">): NodeIdentity | null {
  const certificate = new X509Certificate(joined.certificate);
  const node = readCertificate(certificate);
  const issued = isIssuedBy(certificate, new X509Certificate(joined.authority));
  if (node === null || !issued || !certificate.checkPrivateKey(key.privateKey)) return null;
  return {
    ...node,
    certificate: joined.certificate,
    key: writePrivateKey(key.privateKey),
    authority: joined.authority,
    verifier: createVerifier(joined.signingKey),
  };
}

interface MemberDeps extends Pick<JoinOptions, "joinKeys"> {
  readonly directory: string;
  readonly key: KeyPair;
  readonly identity: NodeIdentity;
}

class Member implements ClusterMember {
  readonly #env: Env;
  readonly #deps: MemberDeps;
  #identity: NodeIdentity;

  constructor(env: Env, deps: MemberDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#identity = deps.identity;
  }

  identity(): NodeIdentity {
    return this.#identity;
  }

  async run(supernodes: () => readonly string[], signal: AbortSignal): Promise<void> {
    let failures = 0;
    while (!signal.aborted) {
      try {
        await this.#env.clock.sleep(Math.max(this.#renewalMs(), 0), signal);
        this.#identity = await this.#renewAtAny(supernodes(), signal);
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        const expires = new Date(this.#identity.expiresMs).toISOString();
        const reason = errorMessage(error);
        this.#env.log.warn("cannot renew this node's certificate; will retry", { reason, expires });
        const waitMs = backoffMs(renewalBackoff, failures++);
        await this.#env.clock.sleep(waitMs, signal).catch(() => undefined);
      }
    }
  }

  /** Returns the time until two thirds of the certificate's lifetime have passed. */
  #renewalMs(): number {
    const spareMs = certificateLifeMs * (1 - renewalShare);
    return this.#identity.expiresMs - spareMs - this.#env.clock.now();
  }

  /** Tries each supernode in order. Rejects with the last error if all fail. */
  async #renewAtAny(addresses: readonly string[], signal: AbortSignal): Promise<NodeIdentity> {
    let failure: unknown = new IoError("unreachable", "no supernode is known");
    for (const address of addresses) {
      try {
        return await this.#renew(address, signal);
      } catch (error) {
        if (signal.aborted) throw error;
        failure = error;
      }
    }
    throw failure;
  }

  async #renew(address: string, signal: AbortSignal): Promise<NodeIdentity> {
    const { directory, joinKeys, key } = this.#deps;
    // An expired certificate cannot open a link, so the node has to join again.
    if (joinKeys !== undefined && this.#identity.expiresMs < this.#env.clock.now()) {
      const token = await tokenFromJoinKeys(this.#env, joinKeys);
      return await join(this.#env, { address, directory, key, token }, signal);
    }
    const introduction = { name: hostname(), address: "", zone: "" };
    const dialer = createDialer(
      this.#env,
      () => this.#identity,
      () => introduction,
    );
    const dial = { address, expected: { role: "supernode" }, ms: answerMs } as const;
    const link = await dialInTime(this.#env, dialer, dial, signal);
    try {
      const publicKey = publicKeyBytes(key.publicKey);
      const joined = await ask(this.#env, link, { type: "renew", publicKey });
      return await saveIdentity(directory, key, joined);
    } finally {
      link.close("renewed");
    }
  }
}

async function ask(
  env: Env,
  link: Link,
  request: MessageOf<"renew">,
): Promise<MessageOf<"joined">> {
  const timer = env.clock.timer(answerMs, () => link.close("timed out waiting for a response"));
  const answer = new Promise<MessageOf<"joined"> | null>((resolve) => {
    link.receive((message) => {
      if (message.type === "joined") resolve(message);
    });
    void link.closed.then(() => resolve(null));
  });
  link.send(request);
  const joined = await answer;
  timer.cancel();
  if (joined === null) throw new IoError("refused", await link.closed);
  return joined;
}
