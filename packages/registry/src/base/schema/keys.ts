// The keys of an installation, and their rotation.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

export const keyKinds = ["sealing", "token", "swarm-ca", "master"] as const;
export type KeyKind = (typeof keyKinds)[number];

export const keySchema = {
  type: "object",
  required: ["kind", "id", "state"],
  properties: {
    kind: { type: "string", enum: keyKinds },
    /** A fingerprint, which is not secret. It is empty if the key has not been made yet. */
    id: { type: "string" },
    /** `pending` is not in use yet, `retiring` is still accepted, and `revoked` awaits its deletion. */
    state: { type: "string", enum: ["pending", "active", "retiring", "revoked"] },
    /** Absent if it is unknown. */
    creation_time: time,
    /** The earliest time at which a replaced key is deleted. */
    end_time: time,
    /** What an unfinished rotation waits for. */
    waiting_for: { type: "string" },
  },
} as const;
export type ApiKey = XStatic<typeof keySchema>;

export const keyRotationSchema = {
  type: "object",
  properties: {
    /** Ends the old key at once. */
    revoke: { type: "boolean" },
  },
} as const;
