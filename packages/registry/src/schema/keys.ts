// The keys of an installation, and their rotation.

export const keyKinds = ["sealing", "token", "swarm-ca", "master"] as const;
export type KeyKind = (typeof keyKinds)[number];

export interface ApiKey {
  readonly kind: KeyKind;
  /** A fingerprint, which is not secret. */
  readonly id: string;
  /** `pending` is not in use yet, `retiring` is still accepted, and `revoked` awaits its deletion. */
  readonly state: "pending" | "active" | "retiring" | "revoked";
  /** Absent if it is unknown. */
  readonly creation_time?: string;
  /** The earliest time at which a replaced key is deleted. */
  readonly end_time?: string;
  /** What an unfinished rotation waits for. */
  readonly waiting_for?: string;
}

export interface ApiKeyRotation {
  /** Ends the old key at once. */
  readonly revoke?: boolean;
}
