// An agent's cluster membership: it joins once, saves its credentials, and renews its certificate
// by its key, also after it has expired. Its directory holds:
//
//   node.key        ECDSA P-256, created before the first request and never replaced
//   authority.crt   the trusted CA
//   signing.pub     verifies tickets and piece hashes
//   node.crt        written last, so if it exists, the others do too

import { X509Certificate } from "node:crypto";
import { hostname } from "node:os";
import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import { dialInTime } from "../wire/dial-in-time.ts";
import { requestToJoin } from "../wire/join-link.ts";
import type { Link } from "../wire/link.ts";
import type { MessageOf } from "../wire/messages.ts";
import { createDialer } from "../wire/tls-link.ts";
import {
  fingerprintOf,
  isIssuedBy,
  publicKeyBytes,
  readCertificate,
  readIssued,
} from "./certificate.ts";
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
  writeRejoin,
} from "./node-key.ts";
import { createVerifier } from "./signing.ts";
import { dateFault, isRenewalDue } from "./validity.ts";

export interface JoinOptions {
  /** `host:port` of a supernode. */
  readonly address: string;
  /** Required for the first join. */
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

/** The wall clock can step, so it is read at intervals, which grow while renewals fail. */
const checkBackoff = { firstMs: 5_000, maxMs: 30_000 };
/** If the clocks differ, even a new certificate seems due. While valid, it is kept this long. */
const keptMsMin = 3_600_000;
const answerMs = 10_000;

/**
 * Loads the saved identity, or joins through the supernode if there is none. Throws IoError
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
  if (saved === null || mustJoin(env, saved, { token, joinKeys })) {
    const identity = await join(env, { ...options, token, key }, signal);
    return new Member(env, { ...options, key, identity });
  }
  const member = new Member(env, { ...options, key, identity: saved });
  // The node starts even if this fails: it can serve from its cache and from the registries.
  if (!isValid(env, saved)) await member.renewAtAny([options.address], signal);
  return member;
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

/**
 * A valid token of another cluster moves the node there. An operator's token also replaces an
 * expired certificate, which only its issuer renews, and only with the feature `renewal`.
 */
function mustJoin(
  env: Env,
  saved: NodeIdentity,
  { token, joinKeys }: Pick<JoinOptions, "token" | "joinKeys">,
): boolean {
  const read = token === null ? null : readJoinToken(token, env.clock.now());
  if (read === null || !read.ok) return false;
  if (!authorityOf(saved).equals(read.value.authority)) return true;
  return joinKeys === undefined && saved.expiresMs < env.clock.now();
}

function authorityOf({ authority }: NodeIdentity): Buffer {
  return fingerprintOf(new X509Certificate(authority));
}

function isValid(env: Env, { certificate, authority }: NodeIdentity): boolean {
  const node = readIssued(certificate, authority);
  return node !== null && dateFault(node, env.clock.now()) === null;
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
    const what = "this node has not joined a cluster";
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
  /** On the monotonic clock. */
  #renewedMs = Number.NEGATIVE_INFINITY;
  #loggedFailure: string | null = null;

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
      const hasFailed = this.#isDue() && !(await this.renewAtAny(supernodes(), signal));
      failures = hasFailed ? failures + 1 : 0;
      await this.#env.clock.sleep(backoffMs(checkBackoff, failures), signal).catch(() => undefined);
    }
  }

  #isDue(): boolean {
    const { clock } = this.#env;
    if (!isRenewalDue(this.#identity, clock.now())) return false;
    return clock.monotonic() - this.#renewedMs >= keptMsMin || !isValid(this.#env, this.#identity);
  }

  /** Tries each supernode in order. If all fail, it logs the last error and returns false. */
  async renewAtAny(addresses: readonly string[], signal: AbortSignal): Promise<boolean> {
    let reason = "no supernode is known";
    for (const address of addresses) {
      try {
        this.#identity = await this.#renew(address, signal);
        this.#renewedMs = this.#env.clock.monotonic();
        this.#loggedFailure = null;
        return true;
      } catch (error) {
        if (signal.aborted) return false;
        reason = errorMessage(error);
      }
    }
    if (reason !== this.#loggedFailure) {
      const expires = new Date(this.#identity.expiresMs).toISOString();
      this.#env.log.warn("cannot renew this node's certificate; will retry", { reason, expires });
    }
    this.#loggedFailure = reason;
    return false;
  }

  async #renew(address: string, signal: AbortSignal): Promise<NodeIdentity> {
    const { directory, joinKeys, key } = this.#deps;
    const request = {
      address,
      authority: authorityOf(this.#identity),
      name: hostname(),
      join: writeRejoin(this.#identity.certificate, key),
    };
    try {
      return await saveIdentity(directory, key, await requestToJoin(this.#env, request, signal));
    } catch (error) {
      if (isValid(this.#env, this.#identity)) {
        if (errorCode(error) === "version") return await this.#renewOverLink(address, signal);
      } else if (joinKeys !== undefined && errorCode(error) !== "unreachable") {
        // The supernode is an older one, did not issue the certificate, or has new keys.
        const token = await tokenFromJoinKeys(this.#env, joinKeys);
        return await join(this.#env, { address, directory, key, token }, signal);
      }
      throw error;
    }
  }

  /** For a supernode without the feature `renewal`. This link displaces the agent's for a moment. */
  async #renewOverLink(address: string, signal: AbortSignal): Promise<NodeIdentity> {
    const { directory, key } = this.#deps;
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
