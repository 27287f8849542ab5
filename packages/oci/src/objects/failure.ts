// Describes a failed request in the same terms for every service.

import { errorCode, errorMessage, IoError } from "@sampan/env";
import type { Objects } from "./objects.ts";

/** The details of one failed request. */
export interface RequestFailure {
  /** The error name from the service, the SDK or the system: `NoSuchKey`, `ServerBusy`, `ENOTFOUND`. */
  readonly name: string;
  /** The HTTP status, or null if there was no response. */
  readonly status: number | null;
  readonly message: string;
}

/**
 * `busy` and `transient` are retried. `rejected` concerns the credentials or the endpoint, and `denied`
 * one blob, whose bytes may be intact.
 */
export type AzureFailureKind = "busy" | "transient" | "rejected" | "denied" | "absent" | "other";

/** The cause of every failed request to Azure. Unlike the SDK's errors, it holds no request or secret. */
export class AzureFailure extends Error implements RequestFailure {
  override readonly name: string;
  readonly status: number | null;
  readonly kind: AzureFailureKind;
  /** The pause that the service has asked for. */
  readonly retryAfterMs: number;

  constructor(kind: AzureFailureKind, { name, status, message }: RequestFailure, retryAfterMs = 0) {
    super(message);
    this.name = name;
    this.status = status;
    this.kind = kind;
    this.retryAfterMs = retryAfterMs;
  }
}

/** `error` is the cause of an `IoError` from `Objects`. */
export function readFailure(error: unknown): RequestFailure {
  const name = stringOf(error, "name") ?? stringOf(error, "Code") ?? "Error";
  const system = errorCode(error);
  const text = errorMessage(error);
  return {
    name: name === "Error" || name === "AggregateError" ? (system ?? name) : name,
    status: statusOf(error),
    message: text === "" || text === name ? "" : text,
  };
}

/** Converts the error of a response's body, which has no status. */
export function requestError(service: Objects["service"], what: string, error: unknown): IoError {
  if (error instanceof IoError) return error;
  const { name, message } = readFailure(error);
  const detail = message === "" ? name : `${name}: ${message}`;
  return new IoError("unavailable", `${what}: cannot reach ${service}: ${detail}`, error);
}

/** S3's names for a rejected key. A key may be rejected only until its rotation is complete. */
export const rejectedKeyNames = [
  "InvalidAccessKeyId",
  "SignatureDoesNotMatch",
  "ExpiredToken",
  "InvalidToken",
];
const deniedFileCodes: readonly (string | null)[] = ["EACCES", "EPERM", "ENOKEY"];
/** These concern the request, and say nothing about the object. */
const requestNames = [...rejectedKeyNames, "RequestTimeout", "RequestTimeTooSkewed"];

/**
 * Returns true if a read was refused, as for the permissions, encryption key or storage class of an
 * object or a file. Unlike an outage, that lasts until an operator acts. The bytes may be intact.
 */
export function isAccessDenied(error: unknown): boolean {
  if (error instanceof IoError) return isAccessDenied(error.cause);
  if (error instanceof AzureFailure) return error.kind === "denied";
  if (deniedFileCodes.includes(errorCode(error))) return true;
  const { name, status } = readFailure(error);
  return (status === 400 || status === 403) && !requestNames.includes(name);
}

function statusOf(error: unknown): number | null {
  if (error instanceof AzureFailure) return error.status;
  const status: unknown = Object(error).$metadata?.httpStatusCode;
  return typeof status === "number" ? status : null;
}

function stringOf(error: unknown, field: string): string | null {
  if (typeof error !== "object" || error === null) return null;
  const value: unknown = Object.getOwnPropertyDescriptor(error, field)?.value;
  return typeof value === "string" ? value : null;
}
