// The interface of a login with a generated secret, and the ways in which it can fail.

import type { Identity, UserDisabled } from "../identity.ts";
import type { Credentials } from "./credentials.ts";

export type BasicCredentials = Credentials & { readonly type: "basic" };

/**
 * Checks a generated secret that is sent in place of a password. It is too long to guess, so the
 * check costs one read and is not throttled. Returns null if the credentials are not of this kind.
 */
export type SecretLogin = (
  credentials: BasicCredentials,
) => Promise<Identity | RobotEnded | UserDisabled | WorkloadFailure | "wrong" | null>;

/** Returned only for a correct secret. A wrong secret never reveals the robot's state. */
export interface RobotEnded {
  readonly code: "robot-ended";
  /** The robot's full name without the prefix: `team+ci`. */
  readonly robot: string;
  readonly how: "disabled" | "expired";
}

/** The message says why, as far as the client may know. */
export interface WorkloadFailure {
  readonly code: "workload-refused" | "issuer-unavailable";
  readonly message: string;
}
