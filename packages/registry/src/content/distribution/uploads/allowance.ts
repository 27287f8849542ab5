// Holds the body of an upload to the project's allowance for unfinished uploads
// (content/quotas/upload-allowance.core.ts). Bytes are granted before they are stored.

import { type Env, IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type BlobStore,
  type CommitFailure,
  type ProjectName,
  readAge,
} from "../../../base/index.ts";
import type { GrantRefusal, GrantRequest } from "../../quotas/upload-allowance.core.ts";
import { grantUploadBytes } from "../../quotas/upload-allowance.store.ts";
import type { Upload } from "../../uploads/uploads.ts";
import type { RequestBody, TakeChunk } from "../request.ts";
import { discardIdle, statUpload } from "./upload-files.ts";

/** If the allowance is used up, uploads that received nothing for this long expire early. */
export const evictionIdleMs = 10 * 60_000;
/** Uploads that one refused request checks for eviction. Each check may be a call to the blob store. */
const evictionChecksMax = 16;

export interface AllowanceDeps {
  readonly env: Env;
  readonly store: Store;
  readonly blobs: BlobStore;
}

/** The allowance of one upload during one request. */
export class UploadAllowance {
  /** Why the last grant failed; null if none did. */
  refusal: GrantRefusal | CommitFailure | null = null;
  readonly #deps: AllowanceDeps;
  readonly #upload: { readonly project: ProjectName; readonly id: string };
  #grantedBytes = 0;

  constructor(deps: AllowanceDeps, project: ProjectName, id: string) {
    this.#deps = deps;
    this.#upload = { project, id };
  }

  /** Returns whether the upload may grow to `neededBytes`. If not, `refusal` is set. */
  async grant(request: GrantRequest): Promise<boolean> {
    const ask = () => grantUploadBytes(this.#deps.store, { ...this.#upload, ...request });
    let granted = await ask();
    if (!granted.ok && granted.error.code === "allowance-used") {
      if (await this.#evictIdle(granted.error.others)) granted = await ask();
    }
    if (granted.ok) this.#grantedBytes = granted.value;
    else this.refusal = granted.error;
    return granted.ok;
  }

  /** Wraps a body of unknown length. Draining it fails with `too-large` if a grant is refused. */
  meter(body: RequestBody, storedBytes: number): RequestBody {
    const drain = async (take: TakeChunk): Promise<void> => {
      let neededBytes = storedBytes;
      let waiting: Promise<void> | null = null;
      const takeWhenGranted = async (chunk: Uint8Array): Promise<void> => {
        const isGranted = await this.grant({ neededBytes, isOpenEnded: true });
        if (!isGranted) throw new IoError("too-large", "the upload exceeds its allowance");
        await take(chunk);
      };
      try {
        await body.drain((chunk) => {
          neededBytes += chunk.byteLength;
          if (neededBytes <= this.#grantedBytes) return take(chunk);
          waiting = takeWhenGranted(chunk);
          return waiting;
        });
      } finally {
        // The body can end or break while its last chunk still waits for a grant.
        await waiting;
      }
    };
    return { bytes: body.bytes, drain };
  }

  /** Returns whether any upload was discarded. */
  async #evictIdle(uploads: readonly Upload[]): Promise<boolean> {
    const { env, store, blobs } = this.#deps;
    let hasEvicted = false;
    for (const upload of uploads.slice(0, evictionChecksMax)) {
      const modifiedMs = (await statUpload(blobs, upload))?.modifiedMs ?? upload.startedMs;
      const idleMs = await readAge(env.clock, store, [upload.startedMs, modifiedMs]);
      if (idleMs <= evictionIdleMs) continue;
      if (await discardIdle(env, this.#deps, upload)) hasEvicted = true;
    }
    return hasEvicted;
  }
}
