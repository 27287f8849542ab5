// What an administrator can make the swarm do: preheats, evictions and join tokens.

import type { XStatic } from "typebox/schema";
import { arrayOf, time } from "./api.ts";

const text = { type: "string" } as const;
const count = { type: "integer" } as const;

/** The longest life of a join token from the API. */
export const joinHoursMax = 7 * 24;

/** A supernode's response to `GET /nodes` on its job port. */
export interface ApiNodeManagement {
  readonly allowed: boolean;
  readonly address: string;
  readonly connected_nodes: number;
  readonly other_supernodes: readonly string[];
  readonly evicted: readonly string[];
}

export const swarmControlSchema = {
  type: "object",
  required: ["supernodes"],
  properties: {
    supernodes: arrayOf({
      type: "object",
      required: ["name", "access"],
      properties: {
        name: text,
        /** A supernode allows only `preheat` if it lacks `preheatManagesNodes`. */
        access: { type: "string", enum: ["all", "preheat", "none"] },
        /** Why the access is not `all`. */
        reason: text,
      },
    }),
  },
} as const;
export type ApiSwarmControl = XStatic<typeof swarmControlSchema>;

const image = {
  repository: { type: "string", maxLength: 255 },
  /** Exactly one of these two is required. */
  tag: { type: "string", maxLength: 128 },
  digest: { type: "string", maxLength: 255 },
} as const;

export const swarmPreheatSchema = {
  type: "object",
  required: ["repository"],
  /** Without a zone, every connected agent loads the image. */
  properties: { ...image, zone: { type: "string", maxLength: 256 } },
} as const;

export type ApiSwarmImage = XStatic<typeof swarmPreheatSchema>;

export const swarmJobSchema = {
  type: "object",
  required: ["id", "state", "nodes", "bytes_done", "bytes_total", "problems"],
  properties: {
    id: text,
    state: { type: "string", enum: ["pending", "running", "succeeded", "failed", "cancelled"] },
    error: text,
    nodes: {
      type: "object",
      required: ["total", "running", "succeeded", "failed", "skipped"],
      properties: { total: count, running: count, succeeded: count, failed: count, skipped: count },
    },
    bytes_done: count,
    bytes_total: count,
    /** The first nodes that failed or were skipped. */
    problems: arrayOf({
      type: "object",
      required: ["name", "error"],
      properties: { name: text, error: text },
    }),
  },
} as const;
export type ApiSwarmJob = XStatic<typeof swarmJobSchema>;

export const evictedNodeSchema = {
  type: "object",
  required: ["id"],
  properties: { id: text, name: text },
} as const;

export const evictionSchema = {
  type: "object",
  required: ["supernodes"],
  properties: {
    supernodes: arrayOf({
      type: "object",
      required: ["name", "confirmed"],
      /** A supernode that has not confirmed the change gets it from any other that has. */
      properties: { name: text, confirmed: { type: "boolean" }, reason: text },
    }),
  },
} as const;
export type ApiEviction = XStatic<typeof evictionSchema>;

export const joinTokenRequestSchema = {
  type: "object",
  required: ["hours"],
  properties: { hours: { type: "integer", minimum: 1, maximum: joinHoursMax, default: 24 } },
} as const;

export const joinTokenSchema = {
  type: "object",
  required: ["address", "token", "expiry_time"],
  properties: { address: text, token: text, expiry_time: time },
} as const;
export type ApiJoinToken = XStatic<typeof joinTokenSchema>;
