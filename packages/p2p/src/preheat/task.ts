// One node's part of a preheat job. Agents and supernodes run it with their own `Loader`.

import { setMaxListeners } from "node:events";
import { IoError, type Result } from "@sampan/env";
import type { PlatformChoice } from "@sampan/oci/remote";
import type { FileRequest } from "../files/file-source.ts";
import type { Refusal, Source } from "../source/source.ts";
import type { BlobRequest, MessageOf } from "../wire/messages.ts";
import type { FoundStart } from "../wire/start-messages.ts";

export type ImageTask = MessageOf<"preheat-image" | "preheat-pull" | "preheat-startup">;
export type TaskMessage = ImageTask | MessageOf<"preheat-file">;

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
  /** Returns null if no start of the layer is recorded. */
  findStart(request: BlobRequest, signal: AbortSignal): Promise<FoundStart | null>;
  /** Loads some pieces of a layer, and returns a function that reads them. */
  pieces(load: PiecesLoad, signal: AbortSignal): Promise<ReadBytes>;
  file(file: FileRequest, progress: Progress, signal: AbortSignal): Promise<void>;
  /** Makes the container runtime pull a cached image. A supernode has no runtime. */
  pull?(
    image: MessageOf<"preheat-pull">,
    credential: () => string,
    signal: AbortSignal,
  ): Promise<void>;
}

export interface PiecesLoad {
  readonly request: () => BlobRequest;
  /** The size that the manifest declares. */
  readonly bytes: number;
  /** At least one. */
  readonly pieces: readonly number[];
  onStored(piece: number): void;
}

export type ReadBytes = (start: number, end: number) => Promise<Uint8Array>;

export function requireSize({ digest }: BlobRequest, declared: number, found: number): void {
  if (declared === found) return;
  const sizes = `the manifest declares ${declared} bytes, but the registry has ${found}`;
  throw new IoError("corrupt", `size mismatch for ${digest}: ${sizes}`);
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
