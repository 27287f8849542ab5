// The failures of a copy, and whether repeating the copy later can succeed.

import { AssertionError, err, errorMessage, IoError, type Result } from "@sampan/env";
import type { ErrorEntry } from "../../model/index.ts";
import type { RemoteFailure } from "../requests/failure.ts";

export interface CopyFailure {
  readonly code:
    | RemoteFailure["code"]
    | "manifest-invalid"
    | "platform-missing"
    | "digest-differs"
    /** The source has the requested manifest, but not a manifest that it references. */
    | "source-incomplete"
    /** The source's tag was moved or deleted during the copy. */
    | "tag-moved";
  readonly message: string;
  /** `not-found` at the source means that the requested reference does not exist. */
  readonly side?: "source" | "target";
  /** These are present if a registry rejected a request. */
  readonly status?: number;
  readonly errors?: readonly ErrorEntry[];
  readonly retryAfterMs?: number | null;
}

/** Does not overwrite a `side` that is already set. */
export function failedAt(
  side: "source" | "target",
  failure: CopyFailure,
): Result<never, CopyFailure> {
  // Only a registry's rejection needs its side. The other codes imply it.
  return err(failure.status === undefined ? failure : { side, ...failure });
}

export interface FailureClass {
  /**
   * True if the copy can succeed once a registry recovers or its operator acts: an outage, a rate
   * limit, a refused login, a missing project, a full quota. False if the artifact is the problem:
   * an immutable tag, an invalid manifest, wrong bytes.
   */
  readonly retryable: boolean;
  readonly message: string;
  /** The delay that the registry asked for. */
  readonly retryAfterMs: number | null;
}

/** Classifies a failure that `copyArtifact` or a repository returned. */
export function classifyFailure(failure: CopyFailure): FailureClass {
  const { message, retryAfterMs = null } = failure;
  return { retryable: isRetryable(failure), message, retryAfterMs };
}

/** Classifies an error that `copyArtifact` or a repository threw. Rethrows a broken invariant. */
export function classifyError(error: unknown): FailureClass {
  if (error instanceof AssertionError) throw error;
  const isPermanent = error instanceof IoError && ["corrupt", "too-large"].includes(error.code);
  return { retryable: !isPermanent, message: errorMessage(error), retryAfterMs: null };
}

/** Request timeout, conflict, and an upload that another request is writing to. */
const retryableStatuses: readonly number[] = [408, 409, 416];
const retryableErrors: readonly string[] = [
  // The target discarded content or an upload between two requests of the copy.
  "BLOB_UPLOAD_INVALID",
  "BLOB_UNKNOWN",
  "BLOB_UPLOAD_UNKNOWN",
  "MANIFEST_BLOB_UNKNOWN",
  // The clocks of two sites disagree.
  "TAG_VERSION_INVALID",
];

function isRetryable({ code, side, status = 0, errors = [] }: CopyFailure): boolean {
  // Registries report an immutable tag with various statuses, including 403.
  if (code !== "not-found" && errors.some((error) => /\bimmutable\b/i.test(error.message)))
    return false;
  switch (code) {
    case "unauthorized":
    case "denied":
    case "too-many-requests":
    case "tag-moved":
      return true;
    case "not-found":
      return side !== "source";
    case "refused":
      return (
        retryableStatuses.includes(status) ||
        errors.some((error) => retryableErrors.includes(error.code))
      );
    case "manifest-invalid":
    case "platform-missing":
    case "digest-differs":
    case "source-incomplete":
      return false;
  }
}
