// Lets a layer that stargz-snapshotter has mounted outlive the login that mounted it (ADR 0047).
//
// A mount gets a URL with a grant for its one layer. If the registry later refuses a read at that URL, the
// response is a 503, which the snapshotter retries. Its checks still get the refusal, so `agent watch-layers`
// reconnects the layer with a new login. The waiting read keeps its old headers, and borrows that login.
// If the snapshotter cannot take a new login, the watcher lends it to the agent, and checks borrow it too.
// The snapshotter's errors quote the URL, so a grant is valid only with the login that it was given to.

import { createHmac, timingSafeEqual } from "node:crypto";
import type { IncomingMessage } from "node:http";
import type { Env } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { isDenial, isOutage } from "../../source/refusals.ts";
import { isLoopbackName } from "../../source/registry-location.ts";
import type { Refusal } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import { ownHostOf, withOwnChallenge } from "../access/logins.ts";
import { callerKey, loginKey } from "../access/permissions.ts";
import { type BlobResponseDeps, type MirrorRequest, sendBlob } from "./blob-response.ts";
import { sendRefusal } from "./replies.ts";
import { namesRegistry } from "./target.ts";

/** Keeps the key of the grants, because mounts outlive the agent. It is empty at the first start. */
export interface MountKeyStore {
  readonly loaded: string;
  save(key: string): void;
}

/** The snapshotter asks for this range when it mounts or checks a layer. */
const checkRange = "bytes=0-1";
/** An evicted login returns with the layer's next check. */
const loginsMax = 1_024;
/** The snapshotter retries every second, which could make a registry lock the account. */
const refusedMs = 30_000;
/** The watcher's checks make the snapshotter ask for each incomplete layer at least every 90 s. */
const servedMs = 120_000;
const waitForLogin: Refusal = {
  status: 503,
  challenge: null,
  message: "the registry refuses this mount; waiting for `sampan agent watch-layers` to repair it",
};

export class LazyMounts {
  readonly #env: Env;
  readonly #deps: BlobResponseDeps;
  readonly #key: string;
  /** For each layer, the last mount or check that its registry allowed. */
  readonly #allowed = new BoundedCache<string, BlobRequest>({ max: loginsMax });
  /** For each layer, the login that the watcher has lent, until its registry refuses it. */
  readonly #lent = new BoundedCache<string, BlobRequest>({ max: loginsMax });
  /** The layers that the snapshotter has recently asked for with a grant. */
  readonly #served: BoundedCache<string, true>;
  readonly #refused: BoundedCache<string, true>;
  /** A login that has failed for one layer is not tried for the others of its repository. */
  readonly #failedLogins: BoundedCache<string, Refusal>;

  constructor(env: Env, deps: BlobResponseDeps, store: MountKeyStore | undefined) {
    this.#env = env;
    this.#deps = deps;
    this.#served = new BoundedCache({ max: loginsMax, clock: env.clock, ttlMs: servedMs });
    this.#refused = new BoundedCache({ max: loginsMax, clock: env.clock });
    this.#failedLogins = new BoundedCache({ max: loginsMax, clock: env.clock });
    this.#key = store?.loaded || Buffer.from(env.random.bytes(32)).toString("hex");
    store?.save(this.#key);
  }

  /** Returns false, without a response, if the request is not a mount's. */
  async answer(incoming: MirrorRequest, wanted: BlobRequest): Promise<boolean> {
    const { request } = incoming;
    const isCheck = request.headers.range === checkRange;
    const hasGrant = this.#hasGrant(request, wanted);
    if (hasGrant) this.#served.set(layerKey(wanted), true);
    if (request.url?.endsWith("&mounted") && isFromThisMachine(request))
      // `agent watch-layers` fetches a layer in full unless its reads come here.
      incoming.response.writeHead(this.#served.has(layerKey(wanted)) ? 204 : 410).end();
    else if (request.url?.endsWith("&lend") && isFromThisMachine(request))
      await this.#lend(incoming, wanted);
    else if (hasGrant && !isCheck) await this.#read(incoming, wanted);
    else if (hasGrant) await this.#check(incoming, wanted);
    else if (isCheck && isSnapshotter(request, wanted)) await this.#mount(incoming, wanted);
    else return false;
    return true;
  }

  async #mount(incoming: MirrorRequest, wanted: BlobRequest): Promise<void> {
    if (!(await this.#authorize(askingForLogin(incoming, wanted), wanted))) return;
    const { digest, registry, repository } = wanted;
    const query = new URLSearchParams({
      ns: registry,
      grant: this.#grantFor(incoming.request, wanted),
    });
    const location = `http://${incoming.request.headers.host}/v2/${repository}/blobs/${digest}?${query}`;
    // Go's client would follow a 307 by itself, and the snapshotter would never see the URL.
    incoming.response.writeHead(300, { location, "content-length": 0 }).end();
  }

  async #lend(incoming: MirrorRequest, wanted: BlobRequest): Promise<void> {
    if (!(await this.#authorize(incoming, wanted))) return;
    this.#lent.set(layerKey(wanted), wanted);
    incoming.response.writeHead(204).end();
  }

  async #check(incoming: MirrorRequest, own: BlobRequest): Promise<void> {
    const wanted = this.#lent.get(layerKey(own)) ?? own;
    const present = (refusal: Refusal): Refusal => {
      if (wanted !== own && !isOutage(refusal)) this.#lent.delete(layerKey(own));
      // After a challenge, the snapshotter would use this URL with another login. Without one, it reconnects.
      return { ...refusal, challenge: null };
    };
    const checking = { ...incoming, present };
    if (await this.#authorize(checking, wanted))
      await sendBlob(this.#env, this.#deps, checking, [wanted]);
  }

  /** Returns false if it has sent the registry's refusal. */
  async #authorize(incoming: MirrorRequest, wanted: BlobRequest): Promise<boolean> {
    const { present, response, signal } = incoming;
    const failure = this.#failedLogins.get(loginKey(wanted));
    if (failure !== undefined) {
      sendRefusal(response, present(failure), "blob-unknown");
      return false;
    }
    const found = await this.#deps.access.find({ ...wanted, isPart: true }, signal);
    if (found.ok) {
      this.#allowed.set(layerKey(wanted), wanted);
      this.#refused.delete(callerKey(wanted));
    } else {
      this.#noteRefusal(wanted, found.error);
      sendRefusal(response, present(found.error), "blob-unknown");
    }
    return found.ok;
  }

  #noteRefusal(wanted: BlobRequest, refusal: Refusal): void {
    if (wanted.credential !== "" && refusal.status === 401 && isDenial(refusal))
      this.#failedLogins.set(loginKey(wanted), refusal, refusedMs);
  }

  async #read(incoming: MirrorRequest, own: BlobRequest): Promise<void> {
    const logins = [own, this.#allowed.get(layerKey(own)) ?? own];
    const wanted = logins.find(
      (each) => !this.#refused.has(callerKey(each)) && !this.#failedLogins.has(loginKey(each)),
    );
    if (wanted === undefined) return sendRefusal(incoming.response, waitForLogin, "unavailable");
    const present = (refusal: Refusal): Refusal => {
      if (refusal.status >= 500 || refusal.status === 429) return incoming.present(refusal);
      this.#noteRefusal(wanted, refusal);
      this.#refused.set(callerKey(wanted), true, refusedMs);
      const { digest, registry, repository } = wanted;
      const fields = { registry, repository, digest, reason: refusal.message };
      this.#env.log.warn("the registry refuses a mounted layer; its reads are waiting", fields);
      return waitForLogin;
    };
    await sendBlob(this.#env, this.#deps, { ...incoming, present }, [wanted]);
  }

  #grantFor(request: IncomingMessage, wanted: BlobRequest): string {
    // This is the header as it was sent. A preheat replaces the one in `headers`.
    const [login = ""] = request.headersDistinct["authorization"] ?? [];
    return createHmac("sha256", this.#key)
      .update(`${layerKey(wanted)} ${login}`)
      .digest("hex");
  }

  #hasGrant(request: IncomingMessage, wanted: BlobRequest): boolean {
    const [, grant] = /&grant=([0-9a-f]{64})$/.exec(request.url ?? "") ?? [];
    if (grant === undefined) return false;
    return timingSafeEqual(Buffer.from(grant), Buffer.from(this.#grantFor(request, wanted)));
  }
}

/** Returns the request's URL for a log. */
export function withoutGrant({ url = "" }: IncomingMessage): string {
  return url.replace(/&grant=.*/, "");
}

/** It has no repository, because a shared base may be reconnected under another image's name. */
function layerKey({ digest, registry }: BlobRequest): string {
  return `${registry}@${digest}`;
}

/** Runtimes and the other snapshotters have a user agent of their own. */
function isSnapshotter(request: IncomingMessage, { registry }: BlobRequest): boolean {
  const isGo = request.headers["user-agent"] === "Go-http-client/1.1";
  return (
    isGo && namesRegistry(request) && ownHostOf(request, registry) !== null && isLocal(request)
  );
}

/** A snapshotter on another machine would send its password over the network without TLS. */
function isLocal({ headers: { host = "" }, socket }: IncomingMessage): boolean {
  if (isLoopbackName(host)) return true;
  return socket.remoteAddress !== undefined && socket.remoteAddress === socket.localAddress;
}

function isFromThisMachine({ socket: { localAddress, remoteAddress } }: IncomingMessage): boolean {
  return remoteAddress === localAddress || isLoopbackName(remoteAddress ?? "");
}

/** With the registry's challenge, a read would fail at its token service, and never reach the agent. */
function askingForLogin(incoming: MirrorRequest, { registry }: BlobRequest): MirrorRequest {
  const present = (refusal: Refusal): Refusal =>
    refusal.status === 401
      ? withOwnChallenge(incoming.request, registry, refusal)
      : incoming.present(refusal);
  return { ...incoming, present };
}
