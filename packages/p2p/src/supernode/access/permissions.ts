// Authorizes reads at the source, once per credential and subject however many nodes share them.
// Most container runtimes fetch their own token, so the source is also queried anonymously. If that
// succeeds, the content is public and the result serves every client.

import { createHmac } from "node:crypto";
import { type Env, errorMessage, type Result } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { isDenial } from "../../source/refusals.ts";
import type { Caller, Refusal, Source } from "../../source/source.ts";
import type { ResponseCache } from "../requests/response-cache.ts";

export interface PermissionRequest<Found> {
  readonly caller: Caller;
  /** What is requested from the repository: a digest, or a tag and its Accept header. */
  readonly subject: string;
  /** An image that the client may pull. All clients that may pull it then share one response. */
  readonly image?: string | undefined;
  /** The cache for this kind of request. */
  readonly answers: ResponseCache<Result<Found, Refusal>>;
  readonly ask: (credential: string) => Promise<Result<Found, Refusal>>;
}

/** `askedAt` is the monotonic time of the request to the registry. */
export type Dated<Found> = Found & { readonly askedAt: number };

/** TTL of a permission for blobs. Revoked access ends when the last ticket issued from it expires. */
export const blobAllowedMs = 60_000;
/**
 * All nodes see a moved tag, or a pull policy that now denies the image, within this time. It
 * applies to digests too, because the registry's verdict on a digest can change.
 */
export const manifestAllowedMs = 3_000;

/** A repository that denied anonymous access is not probed again for this long. */
const closedMs = 60_000;
const closedMax = 10_000;
/** A longer cache key is hashed even if it has no secret. */
const plainKeyCharsMax = 256;

export class Permissions {
  readonly #env: Env;
  readonly #source: Pick<Source, "epochOf">;
  readonly #salt: Uint8Array;
  /** Private repositories, with the monotonic time of the denial. */
  readonly #closed = new BoundedCache<string, number>({ max: closedMax });

  constructor(env: Env, source: Pick<Source, "epochOf"> = {}) {
    this.#source = source;
    this.#env = env;
    this.#salt = env.random.bytes(32);
  }

  /**
   * Returns the source's response for this client. The first does not wait for the public probe.
   */
  async ask<Found>(request: PermissionRequest<Found>): Promise<Result<Found, Refusal>> {
    const { answers, ask, caller, image, subject } = request;
    const own = () =>
      answers.get(this.#keyOf(caller, subject, image), () => ask(caller.credential));
    const repositoryKey = repositoryKeyOf(caller);
    if (caller.credential === "" || this.#isClosed(repositoryKey)) return await own();
    const anonymousKey = this.#keyOf({ ...caller, credential: "" }, subject);
    const isFirst = !answers.has(anonymousKey);
    const open = answers
      .get(anonymousKey, () => ask(""))
      .then(
        (answer) => this.#note(repositoryKey, answer),
        (error: unknown) => {
          this.#env.log.debug("anonymous upstream request failed", { error: errorMessage(error) });
          return null;
        },
      );
    if (isFirst) return await own();
    const answer = await open;
    return answer?.ok === true ? answer : await own();
  }

  /** Returns the cached success for the clients of `image` or for all clients, or null if there is none. */
  findShared<Found>(request: Omit<PermissionRequest<Found>, "ask">): Found | null {
    const { answers, caller, image, subject } = request;
    const anonymous = { ...caller, credential: "" };
    const isOpen = caller.credential === "" || !this.#isClosed(repositoryKeyOf(caller));
    const open = isOpen ? answers.peek(this.#keyOf(anonymous, subject)) : undefined;
    const answer =
      open?.ok || image === undefined ? open : answers.peek(this.#keyOf(caller, subject, image));
    return answer?.ok ? answer.value : null;
  }

  #note<Found>(repositoryKey: string, answer: Result<Found, Refusal>): Result<Found, Refusal> {
    if (answer.ok || !isDenial(answer.error)) return answer;
    this.#closed.set(repositoryKey, this.#env.clock.monotonic());
    return answer;
  }

  #isClosed(repositoryKey: string): boolean {
    const since = this.#closed.get(repositoryKey);
    return since !== undefined && this.#env.clock.monotonic() - since < closedMs;
  }

  /** A key that covers a credential is an HMAC, so the credential cannot be recovered from it. */
  #keyOf({ registry, repository, credential }: Caller, subject: string, image?: string): string {
    const epoch = this.#source.epochOf?.(registry);
    const clients = image === undefined ? credential : { image };
    const text = JSON.stringify([clients, registry.toLowerCase(), repository, subject, epoch]);
    const hasSecret = image === undefined && credential !== "";
    if (!hasSecret && text.length <= plainKeyCharsMax) return text;
    return createHmac("sha256", this.#salt).update(text).digest("base64");
  }
}

function repositoryKeyOf({ registry, repository }: Caller): string {
  return `${registry.toLowerCase()}/${repository}`;
}
