// Serves manifests to thousands of nodes that start the same image. One cached HEAD request
// authorizes a client and resolves the tag. Content is immutable and is read once per digest. The
// registry sees few of these pulls, so they are reported to it.

import { type Env, err, type Result } from "@sampan/env";
import { parseReference } from "@sampan/oci/model";
import { createOutageNotices, type NoteOutage } from "../../source/outage-notices.ts";
import { isCountedPull, PullReports, type PullReportsDeps } from "../../source/pull-reports.ts";
import { isUnconfirmed } from "../../source/refusals.ts";
import type { FoundManifest, ManifestRequest, Refusal, Source } from "../../source/source.ts";
import type { Permissions } from "../access/permissions.ts";
import { ResponseCache } from "./response-cache.ts";
import { SharedContents } from "./shared-contents.ts";

/**
 * All nodes see a moved tag, or a pull policy that now denies the image, within this time. It
 * applies to digests too, because the registry's verdict on a digest can change.
 */
const yesMs = 3_000;
const noMs = 1_000;
const headsMax = 100_000;
const contentBytesMax = 32 * 1024 * 1024;

export class Manifests {
  readonly #source: Pick<Source, "manifest">;
  readonly #signal: AbortSignal;
  readonly #permissions: Permissions;
  readonly #heads: ResponseCache<Result<FoundManifest, Refusal>>;
  readonly #contents: SharedContents;
  readonly #reports: PullReports;
  readonly #noteOutage: NoteOutage;

  /** `signal` aborts when the supernode stops. */
  constructor(
    env: Env,
    deps: PullReportsDeps & { readonly permissions: Permissions },
    signal: AbortSignal,
  ) {
    this.#source = deps.source;
    this.#permissions = deps.permissions;
    this.#signal = signal;
    const lifeMs = (head: Result<FoundManifest, Refusal>) => (head.ok ? yesMs : noMs);
    this.#heads = new ResponseCache(env, { entriesMax: headsMax, lifeMs });
    this.#contents = new SharedContents({ bytesMax: contentBytesMax });
    this.#reports = new PullReports(env, deps, signal);
    this.#noteOutage = createOutageNotices(env);
  }

  async find(wanted: ManifestRequest): Promise<Result<FoundManifest, Refusal>> {
    let isCounted = false;
    const found = await this.#find(wanted, async (request) => {
      const counted = wanted.isPreheat ? request : { ...request, pulledAgoMs: 0 };
      const answer = await this.#source.manifest(counted, this.#signal);
      isCounted ||= answer.ok && isCountedPull(answer.value);
      return answer;
    });
    if (found.ok) this.#noteOutage(wanted, found.value);
    if (found.ok && !wanted.isPreheat) this.#reports.note(wanted, found.value, isCounted);
    return found;
  }

  /** Calls `ask` for what is not cached. */
  async #find(
    wanted: ManifestRequest,
    ask: (request: ManifestRequest) => Promise<Result<FoundManifest, Refusal>>,
  ): Promise<Result<FoundManifest, Refusal>> {
    const { accept, reference, registry } = wanted;
    if (!parseReference(reference).ok) {
      return err({ status: 400, challenge: null, message: "invalid manifest tag or digest" });
    }
    const found = await this.#permissions.ask({
      caller: wanted,
      subject: `${reference} ${accept}`,
      answers: this.#heads,
      ask: (credential) => ask({ ...wanted, credential, head: true }),
    });
    // An agent that has a record of the image confirms a bare refusal with an uncounted GET.
    if (!found.ok && isUnconfirmed(found.error) && !wanted.head && wanted.isPreheat)
      return await ask(wanted);
    if (!found.ok || wanted.head) return found;
    const { digest } = found.value;
    const content = await this.#contents.get({ registry, digest }, async () => {
      const read = await ask({ ...wanted, reference: digest, head: false });
      return read.ok ? { ok: true, value: read.value.content ?? new Uint8Array() } : read;
    });
    return content.ok ? { ok: true, value: { ...found.value, content: content.value } } : content;
  }
}
