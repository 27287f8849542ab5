// The files in which an agent keeps its finished pulls, so that it reports them again after a restart.
// They are outside the cache, because the agent must withdraw a preheat if the cache was deleted.
//
//   DATA/pulls/

import { join } from "node:path";
import type { Log } from "@sampan/env";
import { type Digest, parseDigest } from "@sampan/oci/model";
import {
  openRecordFiles,
  type RecordFiles,
  type RecordFormat,
  readRecordFiles,
} from "../../source/record-files.ts";
import { nameBytesMax } from "../../wire/forms.ts";
import {
  imageKey,
  type PullCause,
  type PulledImage,
  pullCauses,
  pullManifestsMax,
  receiptBytes,
} from "../../wire/roll-out-messages.ts";

export interface SavedPull {
  readonly image: PulledImage;
  readonly cause: PullCause;
  readonly hasRuntime: boolean;
  /** On the wall clock. */
  readonly startedMs: number;
  readonly durationMs: number;
  readonly platforms: readonly {
    readonly digest: Digest;
    readonly config: Digest;
    readonly layers: readonly Digest[];
  }[];
  readonly blobs: readonly {
    readonly digest: Digest;
    readonly bytes: number;
    readonly isRequested: boolean;
  }[];
}

export function openSavedPulls(log: Log, dataDirectory: string): Promise<RecordFiles<SavedPull>> {
  return openRecordFiles(log, join(dataDirectory, "pulls"), format);
}

/** Changes nothing, so the agent may be running. */
export async function readSavedPulls(dataDirectory: string): Promise<SavedPull[]> {
  const files = await Array.fromAsync(readRecordFiles(join(dataDirectory, "pulls"), format));
  return files.flatMap(({ record }) => record ?? []);
}

const format: RecordFormat<SavedPull> = {
  keyOf: ({ image }) => imageKey(image),
  format: ({ image, ...pull }) =>
    JSON.stringify({ ...pull, image: { ...image, receipt: [...image.receipt] } }),
  parse(text) {
    const pull: SavedPull = JSON.parse(text);
    const image = { ...pull.image, receipt: Uint8Array.from(pull.image.receipt) };
    const { blobs, durationMs, platforms, startedMs } = pull;
    const names = [image.registry, image.repository, image.tag];
    const digests = platforms.flatMap(({ config, digest, layers }) => [digest, config, ...layers]);
    const numbers = [startedMs, durationMs, ...blobs.map(({ bytes }) => bytes)];
    // A value that does not fit in a message would end the process.
    const isValid =
      names.every((name) => Buffer.byteLength(name) <= nameBytesMax) &&
      [image.digest, ...digests].every((digest) => parseDigest(digest).ok) &&
      numbers.every((number) => Number.isInteger(number) && number >= 0 && number < 2 ** 47) &&
      pullCauses.includes(pull.cause) &&
      platforms.length <= pullManifestsMax &&
      image.receipt.length <= receiptBytes;
    return isValid ? { ...pull, image } : null;
  },
};
