// A runtime does not request a layer that it has from another repository, so nothing would record that
// layer for this one, and no other node could get it during an outage. A manifest may name any digest,
// so the agent authorizes and proves such layers as if the client had requested them.

import { type Env, errorCode, errorMessage } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { type Digest, parseManifest } from "@sampan/oci/model";
import type { PieceStore } from "../../pieces/piece-store.ts";
import type { Records } from "../../source/outage.ts";
import { isOutage } from "../../source/refusals.ts";
import { canonicalName } from "../../source/registry-location.ts";
import type { Caller, FoundManifest } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { Downloads } from "../downloads/downloads.ts";
import type { Manifests } from "../mirror/manifests.ts";
import type { Access } from "./access.ts";

export interface SharedLayersDeps extends Records {
  readonly manifests: Manifests;
  readonly access: Pick<Access, "find">;
  readonly downloads: Pick<Downloads, "open" | "close">;
  readonly store: Pick<PieceStore, "find">;
}

/** The client's own requests go first. */
const delayMs = 5_000;
/** Further images are not checked while this many are waiting. */
const imagesMax = 64;
/** The lowest layers are the ones that images share. */
const layersMax = 128;
/** A layer that the registry's answer has left without a record is not checked again for this long. */
const checkedMs = 3_600_000;
const checkedMax = 4_096;

/** Returns manifests whose layers are checked in the background. `stopped` aborts when the agent stops. */
export function withSharedLayers(
  env: Env,
  deps: SharedLayersDeps,
  stopped: AbortSignal,
): Manifests {
  const { access, downloads, manifests, privateContent, publicContent, store } = deps;
  const checked = new BoundedCache<string, true>({
    max: checkedMax,
    clock: env.clock,
    ttlMs: checkedMs,
  });
  const waiting = new Set<string>();
  const turns = new Semaphore(1);

  /** A layer that this node lacks is skipped, because the check would make a supernode download it. */
  const isHeld = async (digest: Digest): Promise<boolean> => {
    if (publicContent.hasContent(digest) || privateContent?.hasContent(digest)) return true;
    const held = await store.find(digest);
    const isProved = held?.proved === true;
    held?.release();
    return isProved;
  };

  const checkLayer = async (wanted: BlobRequest): Promise<void> => {
    const key = `${canonicalName(wanted)} ${wanted.digest}`;
    const own = wanted.credential === "" ? null : privateContent?.authorizedBlob(wanted);
    const isRecorded = [publicContent.findBlob(wanted), own].some(
      (one) => one?.proved || one?.content,
    );
    if (isRecorded || checked.has(key) || !(await isHeld(wanted.digest))) return;
    const found = await access.find(wanted, stopped);
    if (found.ok || !isOutage(found.error)) checked.set(key, true);
    if (found.ok && found.value.content === null)
      downloads.close(await downloads.open(wanted, found.value));
  };

  const checkImage = async (
    { credential, registry, repository }: Caller,
    layers: readonly Digest[],
  ): Promise<void> => {
    for (const digest of layers) {
      if (stopped.aborted) return;
      await checkLayer({ credential, registry, repository, digest }).catch((error: unknown) => {
        if (stopped.aborted) return;
        if (errorCode(error) === null) throw error;
        env.log.debug("cannot check a shared layer", { digest, reason: errorMessage(error) });
      });
    }
  };

  const schedule = (caller: Caller, { content, digest, mediaType, pull }: FoundManifest): void => {
    const key = `${canonicalName(caller)} ${digest}`;
    if (content === null || pull === "recalled" || waiting.has(key) || waiting.size >= imagesMax)
      return;
    // Without a record of the manifest, those of its layers would be of no use.
    if (!publicContent.has(caller, digest) && !privateContent?.has(caller, digest)) return;
    const parsed = parseManifest(content, mediaType);
    if (!parsed.ok || parsed.value.type === "index") return;
    const { config, layers } = parsed.value;
    const digests = [config, ...layers.slice(0, layersMax)].map((part) => part.digest);
    waiting.add(key);
    void env.clock
      .sleep(delayMs, stopped)
      .then(
        () => turns.run(1, () => checkImage(caller, digests)),
        () => undefined,
      )
      .finally(() => waiting.delete(key));
  };

  return {
    async find(wanted, signal) {
      const found = await manifests.find(wanted, signal);
      if (found.ok) schedule(wanted, found.value);
      return found;
    },
  };
}
