// One node's part of a preheat job. Agents and supernodes run it with their own `Loader`.

import { setMaxListeners } from "node:events";
import { IoError, type Result } from "@sampan/env";
import type { PlatformChoice } from "@sampan/oci/remote";
import type { FileRequest } from "../files/file-source.ts";
import type { Refusal, Source } from "../source/source.ts";
import type { BlobRequest, MessageOf } from "../wire/messages.ts";

export type TaskMessage = MessageOf<"preheat-image" | "preheat-pull" | "preheat-file">;

export interface Progress {
  bytesDone: number;
  bytesTotal: number;
}

export interface Outcome {
  readonly state: "succeeded" | "failed" | "skipped";
  readonly error: string | null;
}

/**
 * Loads content into a node's cache. Methods throw an IoError unless the content is stored. It
 * cannot be evicted until the signal aborts, so an image's later layers never displace earlier ones.
 */
export interface Loader extends Pick<Source, "manifest"> {
  /** The platform to take from an index if the job names none. Null takes all. */
  readonly platform: PlatformChoice | null;
  /** `request` returns the newest credential. `report` receives the bytes stored so far. */
  blob(
    request: () => BlobRequest,
    report: (bytesDone: number) => void,
    signal: AbortSignal,
  ): Promise<void>;
  file(file: FileRequest, progress: Progress, signal: AbortSignal): Promise<void>;
  /** Makes the container runtime pull a cached image. A supernode has no runtime. */
  pull?(
    image: MessageOf<"preheat-pull">,
    credential: () => string,
    signal: AbortSignal,
  ): Promise<void>;
}

/** A load fails if no data arrives for this long. It may first wait behind other source reads. */
export const loadStallMs = 240_000;

/** Returns the value, or throws the source's rejection as an IoError about `subject`. */
export function granted<Value>(result: Result<Value, Refusal>, subject: string): Value {
  if (result.ok) return result.value;
  const { message, status } = result.error;
  const remedy = status === 401 || status === 403 ? "; check the credentials" : "";
  throw new IoError("refused", `cannot read ${subject}: ${message}${remedy}`);
}

/** Returns a controller whose signal may have a listener for each blob or node of a job. */
export function createWideController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}
