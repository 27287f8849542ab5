// Maps S3 and network errors to the blob store's error codes.

import { errorCode, errorMessage, IoError } from "@sampan/env";

/** The details of one failed request. */
export interface S3Failure {
  /** The error name from S3 or the SDK: `NoSuchKey`, `SlowDown`, `CredentialsProviderError`. */
  readonly name: string;
  /** The HTTP status, or null if there was no response. */
  readonly status: number | null;
  readonly message: string;
}

export function readS3Failure(error: unknown): S3Failure {
  const name = stringOf(error, "name") ?? stringOf(error, "Code") ?? "Error";
  const system = errorCode(error);
  const text = errorMessage(error);
  return {
    name: name === "Error" || name === "AggregateError" ? (system ?? name) : name,
    status: statusOf(error),
    message: text === "" || text === name ? "" : text,
  };
}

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

/** A key may be rejected only until its rotation is complete. */
const rejectedKeyNames = [
  "InvalidAccessKeyId",
  "SignatureDoesNotMatch",
  "ExpiredToken",
  "InvalidToken",
];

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
  return statusOf(error) === 404 && absentNames.includes(readS3Failure(error).name);
}

const deniedFileCodes: readonly (string | null)[] = ["EACCES", "EPERM", "ENOKEY"];
/** These concern the request, and say nothing about the object. */
const requestNames = [...rejectedKeyNames, "RequestTimeout", "RequestTimeTooSkewed"];

/**
 * Returns true if a read was refused, as for the permissions, encryption key or storage class of an
 * object or a file. Unlike an outage, that lasts until an operator acts. The bytes may be intact.
 */
export function isAccessDenied(error: unknown): boolean {
  if (error instanceof IoError) return isAccessDenied(error.cause);
  if (deniedFileCodes.includes(errorCode(error))) return true;
  const { name, status } = readS3Failure(error);
  return (status === 400 || status === 403) && !requestNames.includes(name);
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
  const status = statusOf(error);
  return status !== null && [400, 403, 404, 405, 501].includes(status);
}

/** Returns true if the service lacks the operation. A missing permission or bucket does not count. */
export function lacksOperation(error: unknown): boolean {
  const { name, status } = readS3Failure(error);
  if (status === 405 || status === 501) return true;
  if (status === 400 && ["InvalidRequest", "InvalidArgument"].includes(name)) return true;
  return /NotImplemented|NotSupported|Unsupported/.test(name);
}

function statusOf(error: unknown): number | null {
  if (typeof error !== "object" || error === null || !("$metadata" in error)) return null;
  const metadata = error.$metadata;
  if (typeof metadata !== "object" || metadata === null) return null;
  if (!("httpStatusCode" in metadata)) return null;
  return typeof metadata.httpStatusCode === "number" ? metadata.httpStatusCode : null;
}

function stringOf(error: unknown, field: string): string | null {
  if (typeof error !== "object" || error === null) return null;
  const value: unknown = Object.getOwnPropertyDescriptor(error, field)?.value;
  return typeof value === "string" ? value : null;
}
