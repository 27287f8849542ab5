// Authorizes requests for blobs. A login that may pull an image needs only the fact that the repository
// has the blob, so all such logins share one answer. Any other login gets its own.

import type { Env, Result } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import { isDenial } from "../../source/refusals.ts";
import type { Caller, FoundBlob, Refusal, Source } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { ImagePermissions } from "../access/image-permissions.ts";
import { blobAllowedMs, type Dated, type Permissions } from "../access/permissions.ts";
import { ResponseCache } from "./response-cache.ts";

export interface BlobsDeps {
  readonly source: Pick<Source, "find">;
  readonly permissions: Permissions;
  readonly images: Pick<ImagePermissions, "find" | "forget">;
}

export interface AllowedBlob {
  readonly digest: Digest;
  readonly bytes: number;
  /** Monotonic time at which the registry must be asked again. */
  readonly until: number;
}

type Answer = Result<Dated<FoundBlob>, Refusal>;

/** TTL of a denial: long enough for a burst, short enough to find a blob pushed just after. */
const noMs = 1_000;
const answersMax = 100_000;

export class Blobs {
  readonly #env: Env;
  readonly #deps: BlobsDeps;
  readonly #signal: AbortSignal;
  readonly #answers: ResponseCache<Answer>;

  /** `signal` aborts when the supernode stops. */
  constructor(env: Env, deps: BlobsDeps, signal: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#signal = signal;
    const lifeMs = (answer: Answer) => (answer.ok ? blobAllowedMs : noMs);
    this.#answers = new ResponseCache(env, { entriesMax: answersMax, lifeMs });
  }

  /** `wholeBytes` returns the blob's size if the source's permission would be followed by a whole read. */
  async find(
    caller: BlobRequest,
    wholeBytes?: () => number | undefined,
  ): Promise<Result<FoundBlob, Refusal>> {
    const { images, permissions, source } = this.#deps;
    let isOwn = false;
    const ask = async (credential: string): Promise<Answer> => {
      isOwn ||= credential !== "";
      const askedAt = this.#env.clock.monotonic();
      // The anonymous request beside the client's own only shows whether the blob is public.
      const bytes = credential === caller.credential ? wholeBytes?.() : undefined;
      const found = await source.find({ ...caller, credential }, this.#signal, bytes);
      if (found.ok) return { ok: true, value: { ...found.value, askedAt } };
      if (credential !== "" && isDenial(found.error)) images.forget(caller);
      return found;
    };
    const request = { caller, subject: caller.digest, answers: this.#answers, ask };
    const image = await images.find(caller, caller.digest);
    if (image !== null) {
      const shared = await permissions.ask({ ...request, image: image.digest });
      if (isOwn || isShareable(shared)) return shared;
    }
    return await permissions.ask(request);
  }

  /** Returns those of an image's layers that the client may read without a check of the layer itself. */
  async findCached(caller: Caller, layers: readonly Digest[]): Promise<AllowedBlob[]> {
    const { images, permissions } = this.#deps;
    // The top layer is the least likely to be in another image too.
    const top = layers.at(-1);
    const image = top === undefined ? null : await images.find(caller, top);
    return layers.flatMap((digest) => {
      const request = { caller, subject: digest, answers: this.#answers, image: image?.digest };
      const found = permissions.findShared(request);
      if (found === null || found.isRecalled) return [];
      const askedAt = Math.min(found.askedAt, image?.askedAt ?? found.askedAt);
      return { digest, bytes: found.bytes, until: askedAt + blobAllowedMs };
    });
  }
}

/** A refusal may be due to the login that asked, and an answer during an outage to its grant. */
function isShareable(answer: Answer): boolean {
  return answer.ok && !answer.value.isRecalled;
}
