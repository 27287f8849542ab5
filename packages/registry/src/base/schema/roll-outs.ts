// Roll-outs: which nodes have pulled an image, as their agents report it (ADR 0071).

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

const text = { type: "string" } as const;
const integer = { type: "integer" } as const;

/**
 * The last two describe connected nodes without a report. An agent before release 0.6.0 is
 * `not-reporting`, and may well have the image.
 */
export const rollOutNodeStates = [
  "done",
  "pulling",
  "failed",
  "not-pulled",
  "not-reporting",
] as const;
export type RollOutNodeState = (typeof rollOutNodeStates)[number];

export const rollOutReasons = [
  /** The node mostly waited for pieces, and received them at under half of the other nodes' median rate. */
  "slow-link",
  /** The pieces were there, and the container runtime or its disk took them slowly. */
  "slow-client",
  /** The agent read layers from the origin, not from the swarm. */
  "reading-origin",
  /** The supernode was waiting for the origin. */
  "waiting-for-origin",
  /** The agent's disk leaves its cache no room. */
  "cache-full",
  /** No byte has moved for ten seconds. */
  "stalled",
  /** Failed: the node lost its link to the supernode during the pull. */
  "disconnected",
  /** Failed: the container runtime closed its requests, or did not request the remaining layers. */
  "client-stopped",
  /** Failed: a preheat was stopped or timed out before the node had the image. */
  "preheat-stopped",
  /** Failed: the origin refused a layer. */
  "refused",
  /** Failed: a layer did not match its digest. */
  "corrupt",
  /** Failed: neither the swarm nor the origin supplied a layer. */
  "unavailable",
  /** Done: the container runtime requested no layer, so it had them all. */
  "had-layers",
  /** Done: the container runtime reads parts of the layers on demand. */
  "lazy",
  /** Done: the image is in the agent's cache, and the container runtime has not pulled it yet. */
  "preheated",
  /** Done: the container runtime lists the image, though the agent has reported no finished pull by it. */
  "in-runtime",
] as const;
export type RollOutReason = (typeof rollOutReasons)[number];

const countsSchema = {
  type: "object",
  required: ["done", "pulling", "failed", "not_pulled", "not_reporting"],
  properties: {
    done: integer,
    pulling: integer,
    failed: integer,
    not_pulled: integer,
    not_reporting: integer,
  },
} as const;

const bytesSchema = {
  type: "object",
  required: ["from_peers", "from_supernode", "from_origin", "direct"],
  properties: {
    from_peers: integer,
    /** What the supernodes sent to nodes, whether they had it cached or read it from the origin. */
    from_supernode: integer,
    /** What the origin sent, to supernodes and to agents. It overlaps with `from_supernode`. */
    from_origin: integer,
    /** Present if the supernode missed a part of the roll-out, so that `from_origin` may be too low. */
    from_origin_incomplete: { type: "boolean" },
    /** The part of `from_origin` that agents read themselves. */
    direct: integer,
    /** The size of the layers that nodes rebuilt, less that of their deltas. Supernodes of 0.6.0 omit it. */
    saved_by_deltas: integer,
  },
} as const;

const rollOutRequired = [
  "id",
  "registry",
  "repository",
  "digest",
  "manifests",
  "size",
  "start_time",
  "update_time",
  "counts",
  "connected_nodes",
  "bytes",
] as const;

const rollOutProperties = {
  /** 16 hexadecimal digits. Every supernode gives a roll-out the same ID. */
  id: text,
  /** The host in the image's reference, in lower case. It and `repository` are empty if hidden. */
  registry: text,
  repository: text,
  /** Absent if the image was pulled by digest, or if the tag is hidden. */
  tag: text,
  /** The manifest or index that the reference named. */
  digest: text,
  /** The image manifests that nodes pulled, which differ from `digest` if that is an index. */
  manifests: { type: "array", items: text },
  /** The compressed size of the image, or of the largest platform that was pulled. */
  size: integer,
  start_time: time,
  /** The last time at which a node's pull made progress or ended. */
  update_time: time,
  counts: countsSchema,
  connected_nodes: integer,
  bytes: bytesSchema,
} as const;

export const rollOutSchema = {
  type: "object",
  required: rollOutRequired,
  properties: rollOutProperties,
} as const;
export type ApiRollOut = XStatic<typeof rollOutSchema>;

export const rollOutNodeSchema = {
  type: "object",
  required: ["id", "name", "connected", "state"],
  properties: {
    id: text,
    /** The host name that the node reports. Empty if hidden. */
    name: text,
    connected: { type: "boolean" },
    state: { type: "string", enum: rollOutNodeStates },
    /** Absent if nothing stands out. */
    reason: { type: "string", enum: rollOutReasons },
    /** This and the following fields are absent for a node without a report. */
    start_time: time,
    /** So far, if the node is pulling. */
    duration_seconds: { type: "number" },
    percent: integer,
    /** The average over the pull, from all sources. */
    bytes_per_second: integer,
  },
} as const;
export type ApiRollOutNode = XStatic<typeof rollOutNodeSchema>;

const series = { type: "array", items: integer } as const;

export const rollOutDetailSchema = {
  type: "object",
  required: [...rollOutRequired, "progress", "slowest", "median_seconds"],
  properties: {
    ...rollOutProperties,
    /** The nodes in each state, at up to 120 times. It shows each node's latest pull. */
    progress: {
      type: "object",
      required: ["start_time", "step_seconds", "done", "pulling", "failed"],
      properties: {
        start_time: time,
        step_seconds: { type: "number" },
        done: series,
        pulling: series,
        failed: series,
      },
    },
    /** Up to 10 nodes: those that are pulling, then failed, then done, each with the longest pull first. */
    slowest: { type: "array", items: rollOutNodeSchema },
    /** The median duration of the finished pulls, or 0 if there is none. */
    median_seconds: { type: "number" },
  },
} as const;
export type ApiRollOutDetail = XStatic<typeof rollOutDetailSchema>;

export const rollOutNodePageSchema = {
  type: "object",
  required: ["total", "nodes"],
  properties: { total: integer, nodes: { type: "array", items: rollOutNodeSchema } },
} as const;
export type ApiRollOutNodePage = XStatic<typeof rollOutNodePageSchema>;
