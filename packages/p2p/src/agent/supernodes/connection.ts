// The agent's connection to one supernode: it reconnects with backoff and matches responses to
// requests. A supernode can hang with its link still open, so one that sends nothing during a
// request is marked silent until its next message.

import { assert, type Env, errorCode, errorMessage, inSpan, type Timer } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import { linkedTwice } from "../../exchange/peers.ts";
import { isEviction } from "../../identity/evictions.ts";
import { dialInTime } from "../../wire/dial-in-time.ts";
import { queuedNoticeMs } from "../../wire/image-messages.ts";
import type { Dialer, Link } from "../../wire/link.ts";
import {
  type Message,
  type MessageOf,
  type RequestNumber,
  sourceWaitMs,
} from "../../wire/messages.ts";

/** A request before it is assigned a number. */
export type SupernodeRequest =
  | Omit<MessageOf<"find">, "request">
  | Omit<MessageOf<"find-part" | "find-size">, "request">
  | Omit<MessageOf<"find-image">, "request">
  | Omit<MessageOf<"find-delta">, "request">
  | Omit<MessageOf<"login">, "request">
  | Omit<MessageOf<"referrers">, "request">
  | Omit<MessageOf<"find-file">, "request">
  | Omit<MessageOf<"find-segment">, "request">
  | Omit<MessageOf<"manifest" | "preheat-manifest">, "request">;

export type Reply = MessageOf<
  | "found"
  | "manifest-found"
  | "file-found"
  | "image-found"
  | "delta-found"
  | "segment-found"
  | "login-verdict"
  | "referrers-found"
  | "refused"
  | "delayed"
>;

export interface SupernodeConnectionDeps {
  readonly dialer: Dialer;
  /** Takes over a new link. Its messages come back through `take` and `hear`. */
  readonly attach: (link: Link) => void;
  /** Called when `answers` changes. */
  readonly changed: () => void;
}

/** Dial timeout. A host that is down sends no error. */
const dialMs = 3_000;
/** No request waits for a later dial, so it has time for a handshake between overloaded machines. */
const laterDialMs = 10_000;
const redialBackoff = { firstMs: 250, maxMs: 5_000 };
/** Retry interval for an evicted node, which an operator may readmit. */
const evictedMs = 60_000;
/** A supernode that sends nothing for this long during a request is marked silent. */
const silentMs = 3_000;
/** For this long, a silent supernode may be merely overloaded. */
const overloadedMs = 15_000;
/** Timeouts count checks, which leaves out the time in which this process did not run. */
const checkMs = 500;
/** Request timeout for a supernode that is alive. It starts again with each `request-waits`. */
const responseTimeoutMs = 20_000;

export class SupernodeConnection {
  readonly address: string;
  readonly #env: Env;
  readonly #deps: SupernodeConnectionDeps;
  readonly #waiting = new Map<RequestNumber, (reply: Reply | null) => void>();
  /** The open requests with a keepalive of their own since their last check, and the pause it announced. */
  readonly #atSource = new Map<RequestNumber, number>();
  #link: Link | null = null;
  #failure: string | null = null;
  #silent = false;
  /** Monotonic time at which `#silent` last changed. */
  #silentSince = 0;
  #relief: Timer | null = null;
  #lastRequest = 0;
  /** Resolves when the first dial has succeeded or failed. */
  readonly tried: Promise<void>;
  #settleTried: () => void = () => undefined;

  constructor(env: Env, deps: SupernodeConnectionDeps, address: string) {
    this.#env = env;
    this.#deps = deps;
    this.address = address;
    this.tried = new Promise((resolve) => {
      this.#settleTried = resolve;
    });
  }

  get link(): Link | null {
    return this.#link;
  }

  /** Why there is no link. Null if connected or if no dial has finished yet. */
  get failure(): string | null {
    return this.#failure;
  }

  /** True if the supernode reported that this node is evicted. */
  get isEvicted(): boolean {
    return this.#failure !== null && isEviction(this.#failure);
  }

  get answers(): boolean {
    return this.#link !== null && !this.#silent;
  }

  /** True if the link is open and the supernode became silent only recently. */
  get mayRecover(): boolean {
    const isRecent = this.#env.clock.monotonic() - this.#silentSince < overloadedMs;
    return this.#link !== null && this.#silent && isRecent;
  }

  /** Maintains a link until the signal aborts, then closes it. */
  async run(signal: AbortSignal): Promise<void> {
    let attempt = 0;
    while (!signal.aborted) {
      const link = await this.#dial(signal);
      if (link === null) this.#settleTried();
      else {
        const start = this.#env.clock.monotonic();
        await this.#serve(link, signal);
        // Only a lasting link resets the backoff: nodes that share a key displace each other.
        if (this.#env.clock.monotonic() - start > redialBackoff.maxMs) attempt = 0;
      }
      const waitMs = this.isEvicted ? evictedMs : backoffMs(redialBackoff, attempt);
      // Jitter keeps all agents from reconnecting at once after a supernode restarts.
      const pauseMs = waitMs * (0.5 + this.#env.random.fraction());
      await this.#env.clock.sleep(pauseMs, signal).catch(() => undefined);
      attempt += 1;
    }
  }

  /**
   * Sends a request. Returns null if the link is down or the supernode is silent or overloaded, and
   * `late` if it may still be waiting for its source.
   */
  async ask(query: SupernodeRequest, signal: AbortSignal): Promise<Reply | "late" | null> {
    const link = this.#link;
    if (link === null) return null;
    this.#lastRequest = (this.#lastRequest + 1) % 2 ** 32;
    const request = this.#lastRequest;
    const reply = new Promise<Reply | null>((resolve) => this.#waiting.set(request, resolve));
    const timeout = this.#watch(link, request, "registry" in query);
    const attributes = { "server.address": this.address };
    const span = this.#env.tracer?.startClient(`supernode ${query.type}`, attributes);
    if (span) link.send({ type: "trace", request, traceparent: span.traceparent });
    link.send({ ...query, request });
    try {
      return await inSpan(span, () => unlessAborted(Promise.race([reply, timeout.over]), signal));
    } finally {
      timeout.cancel();
      this.#waiting.delete(request);
      this.#atSource.delete(request);
    }
  }

  /** Handles a message. Returns false if it is not a response from this supernode. */
  take(link: Link, message: Message): boolean {
    if (link !== this.#link) return false;
    this.hear(link);
    if (message.type === "waits") return true;
    if (message.type === "request-waits" || message.type === "request-queued") {
      const pauseMs = message.type === "request-queued" ? queuedNoticeMs : 0;
      if (this.#waiting.has(message.request)) this.#atSource.set(message.request, pauseMs);
      return true;
    }
    if (!isReply(message)) return false;
    // A response that arrives after its timeout has no waiter.
    this.#waiting.get(message.request)?.(message);
    return true;
  }

  /** Records that the supernode on `link` is alive. */
  hear(link: Link): void {
    if (link !== this.#link || this.#relief !== null) return;
    this.#setSilent(false);
  }

  async #dial(signal: AbortSignal): Promise<Link | null> {
    const { log } = this.#env;
    const ms = this.#failure === null ? dialMs : laterDialMs;
    const dial = { address: this.address, expected: { role: "supernode" }, ms } as const;
    try {
      return await dialInTime(this.#env, this.#deps.dialer, dial, signal);
    } catch (error) {
      if (signal.aborted) return null;
      const failure = errorMessage(error);
      if (failure !== this.#failure) {
        const code = errorCode(error) ?? "";
        log.warn("cannot connect to the supernode", { supernode: this.address, code, failure });
      }
      this.#failure = failure;
      return null;
    }
  }

  /** Uses the link until it closes or the signal aborts. */
  async #serve(link: Link, signal: AbortSignal): Promise<void> {
    assert(this.#link === null, "already connected to this supernode");
    this.#link = link;
    this.#failure = null;
    this.#silent = false;
    this.#env.log.info("connected to the supernode", { supernode: this.address, node: link.node });
    this.#deps.attach(link);
    this.#settleTried();
    this.#deps.changed();
    const close = (): void => link.close("the agent is shutting down");
    if (signal.aborted) close();
    signal.addEventListener("abort", close, { once: true });
    const reason = explained(await link.closed);
    signal.removeEventListener("abort", close);
    this.#link = null;
    this.#relief?.cancel();
    this.#relief = null;
    for (const settle of this.#waiting.values()) settle(null);
    if (!signal.aborted) {
      this.#failure = reason;
      this.#env.log.warn("lost the connection to the supernode", {
        supernode: this.address,
        reason,
      });
    }
    this.#deps.changed();
  }

  /** Starts the request timeouts. `over` resolves when one of them expires. */
  #watch(
    link: Link,
    request: RequestNumber,
    isForImage: boolean,
  ): { readonly over: Promise<"late" | null>; cancel(): void } {
    const { clock } = this.#env;
    const { promise: over, resolve: settle } = Promise.withResolvers<"late" | null>();
    let { lastReceivedMs } = link;
    let waitedMs = 0;
    let limitMs = responseTimeoutMs;
    let quietMs = 0;
    let pauseMs = 0;
    const check = (): void => {
      waitedMs += checkMs;
      quietMs = link.lastReceivedMs === lastReceivedMs ? quietMs + checkMs : 0;
      lastReceivedMs = link.lastReceivedMs;
      pauseMs = this.#atSource.get(request) ?? pauseMs;
      if (this.#atSource.delete(request))
        limitMs = Math.min(waitedMs + responseTimeoutMs, sourceWaitMs);
      const isLate = waitedMs >= limitMs;
      const mayBeAtSource = limitMs > responseTimeoutMs;
      if (isLate && (mayBeAtSource || !isForImage)) settle("late");
      else if (!isLate && quietMs < pauseMs + silentMs) timer = clock.timer(checkMs, check);
      else {
        if (isLate) this.#relieve(link);
        link.send({ type: "withdraw", request });
        this.#setSilent(true);
        settle(null);
      }
    };
    let timer = clock.timer(checkMs, check);
    return { over, cancel: () => timer.cancel() };
  }

  /** An overloaded supernode sends messages but no responses, so for a while it counts as silent anyway. */
  #relieve(link: Link): void {
    this.#relief ??= this.#env.clock.timer(overloadedMs, () => {
      this.#relief = null;
      this.hear(link);
    });
  }

  #setSilent(silent: boolean): void {
    if (silent === this.#silent) return;
    this.#silent = silent;
    this.#silentSince = this.#env.clock.monotonic();
    const what = silent ? "the supernode is not responding" : "the supernode is responding again";
    this.#env.log.info(what, { supernode: this.address });
    this.#deps.changed();
  }
}

function isReply(message: Message): message is Reply {
  return [
    "found",
    "manifest-found",
    "file-found",
    "image-found",
    "delta-found",
    "segment-found",
    "login-verdict",
    "referrers-found",
    "refused",
    "delayed",
  ].includes(message.type);
}

/**
 * Explains a duplicate link. A single one is harmless: the supernode has two addresses. Two nodes
 * that share a key cause it repeatedly.
 */
function explained(reason: string): string {
  if (reason !== linkedTwice) return reason;
  return (
    "this node connected twice; if this repeats, another machine has a copy of its key: on one of " +
    "the two machines, delete the agent's data directory and join again"
  );
}
