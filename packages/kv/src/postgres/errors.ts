// Translates the errors of the driver and the server into `IoError`s.

import { errorCode, errorMessage, IoError } from "@sampan/env";
import pg from "pg";

/** The SQLSTATE with which a standby or a read-only database refuses a write. */
export const readOnlyState = "25006";

/** A request was sent and no result came back, so it may or may not take effect. */
export class NoReplyError extends IoError {}

/** The cause of an `IoError` if the server did not answer in time. */
export class Timeout extends Error {}

export function isTimeout(error: unknown): boolean {
  return error instanceof IoError && error.cause instanceof Timeout;
}

export function connectError(address: string, error: unknown): IoError {
  if (error instanceof IoError) return error;
  const state = errorCode(error) ?? "";
  // A host with several addresses fails with an AggregateError, whose message is empty.
  const message = `cannot connect to ${address}: ${errorMessage(error) || state}`;
  if (state.startsWith("28") || state === "42501") {
    return new IoError("denied", `${message}; check the user, the password and sslmode`, error);
  }
  if (state === "3D000")
    return new IoError("invalid", `${message}; check its name, or create it first`, error);
  if (/CERT|CRL|SIGNATURE/.test(state) || lacksTls(error)) {
    return new IoError(
      "denied",
      `${message}; check sslmode, sslrootcert and the host name, and the files in ~/.postgresql`,
      error,
    );
  }
  return new IoError("unavailable", message, error);
}

export function lacksTls(error: unknown): boolean {
  return errorMessage(error) === "The server does not support SSL connections";
}

export function queryError(address: string, error: unknown): IoError {
  const message = `request to ${address} failed: ${errorMessage(error)}`;
  const state = errorCode(error) ?? "";
  // A session that is terminated, or a pooler that loses its server, may have committed.
  const isRolledBack =
    error instanceof pg.DatabaseError &&
    !["FATAL", "PANIC"].includes(error.severity ?? "") &&
    !/^(08|57P|58|XX|40003)/.test(state);
  // With translated severities, a full disk cannot be told from a panic while writing the log.
  if (!isRolledBack || (state.startsWith("53") && error.severity !== "ERROR")) {
    return new NoReplyError("unavailable", message, error);
  }
  switch (state) {
    case readOnlyState:
      // This is usually a failover in progress, so callers should retry.
      return new IoError(
        "unavailable",
        `${message}; the database is read-only: connect to the primary, and check its free space`,
        error,
      );
    case "53100":
      return new IoError("disk-full", `${message}; free space on the database's disk`, error);
    case "42501":
      return new IoError("denied", `${message}; connect as the owner of the schema`, error);
    default:
      return new IoError("unavailable", message, error);
  }
}
