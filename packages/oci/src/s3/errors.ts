// Maps S3 and network errors to the blob store's error codes.

import { IoError } from "@sampan/env";
import {
  readFailure as readS3Failure,
  rejectedKeyNames,
  type RequestFailure as S3Failure,
} from "../objects/failure.ts";

export { readS3Failure, type S3Failure };

/**
 * `what` names the operation, like `put blob ab/…`. Throttling, an unreachable service and a
 * rejected key map to `unavailable`, so the client may retry.
 */
export function s3Error(what: string, error: unknown): IoError {
  if (error instanceof IoError) return error;
  const failure = readS3Failure(error);
  const { status } = failure;
  const who = status === null ? "cannot reach S3" : `S3 returned status ${status}`;
  return new IoError(codeOf(failure), `${what}: ${who}${detailOf(failure)}`, error);
}

/** The SDK's message for a response without a body, as to every HEAD request. */
const noBodyMessage = "UnknownError";

function detailOf({ name, status, message }: S3Failure): string {
  if (message === noBodyMessage) {
    return status === 403 ? "; check the access key, the secret key and their permissions" : "";
  }
  return message === "" ? `: ${name}` : `: ${name}: ${message}`;
}

/** Each service has its own error name for full storage. AWS has none. */
const fullNames = ["QuotaExceeded", "XMinioStorageFull", "InsufficientStorage", "StorageFull"];

function codeOf({ name, status, message }: S3Failure): string {
  if (status === 404 && absentNames.includes(name)) return "not-found";
  if (status === 416) return "corrupt";
  if (status === 507 || fullNames.includes(name)) return "disk-full";
  if (status === null || status === 429 || status >= 500) return "unavailable";
  if (status === 401 || rejectedKeyNames.includes(name)) return "unavailable";
  return status === 403 && message === noBodyMessage ? "unavailable" : "io";
}

/** A HEAD response has no body, so its error is named after the status. */
const absentNames = ["NoSuchKey", "NoSuchUpload", "NotFound"];

/** Returns true if the object or upload does not exist. A missing bucket or user does not count. */
export function isAbsent(error: unknown): boolean {
  return readS3Failure(error).status === 404 && absentNames.includes(readS3Failure(error).name);
}

/** How services reject a header that they do not support. Google leaves it out of the signature. */
const rejectionNames = [
  "NotImplemented",
  "NotSupported",
  "InvalidArgument",
  "InvalidRequest",
  "ExcessHeaderValues",
  "SignatureDoesNotMatch",
];

/** Returns true if the same write might succeed without its optional headers. */
export function mayRejectFeature(error: unknown): boolean {
  const { name, status } = readS3Failure(error);
  return status === 501 || ((status === 400 || status === 403) && rejectionNames.includes(name));
}

/** Returns true if the service may lack the operation, as Google lacks `DeleteObjects`. */
export function mayLackOperation(error: unknown): boolean {
  const status = readS3Failure(error).status;
  return status !== null && [400, 403, 404, 405, 501].includes(status);
}

/** Returns true if the service lacks the operation. A missing permission or bucket does not count. */
export function lacksOperation(error: unknown): boolean {
  const { name, status } = readS3Failure(error);
  if (status === 405 || status === 501) return true;
  if (status === 400 && ["InvalidRequest", "InvalidArgument"].includes(name)) return true;
  return /NotImplemented|NotSupported|Unsupported/.test(name);
}
