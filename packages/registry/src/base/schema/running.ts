// Where images run, which Harbor does not know (ADR 0078).

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

const text = { type: "string" } as const;
const integer = { type: "integer" } as const;
const texts = { type: "array", items: text } as const;

/** The totals of one artifact. They include its indexes, its children and its eStargz copy. */
export const runningSchema = {
  type: "object",
  required: ["nodes", "containers"],
  properties: {
    nodes: integer,
    containers: integer,
    /** Up to ten of the nodes. Only with the permission `running:list`. */
    node_names: texts,
  },
} as const;
export type ApiRunning = XStatic<typeof runningSchema>;

const runningNodeSchema = {
  type: "object",
  required: [
    "source",
    "source_name",
    "node",
    "name",
    "image",
    "containers",
    "container_names",
    "confirmed_time",
  ],
  properties: {
    /** Who reports the node: `agents`, `reporter`, `robot:ID` or `user:ID`. */
    source: text,
    /** The same, with the name of an account instead of its ID. */
    source_name: text,
    /** Identifies the node among those of its source. */
    node: text,
    name: text,
    /** The name under which the node runs the image. */
    image: text,
    containers: integer,
    /** The list may be shorter than `containers`. */
    container_names: texts,
    confirmed_time: time,
  },
} as const;
export type ApiRunningNode = XStatic<typeof runningNodeSchema>;

export const runningNodesSchema = {
  type: "object",
  required: ["nodes", "containers"],
  properties: {
    nodes: integer,
    containers: integer,
    /** One page of the nodes, by name. Only with the permission `running:list`. */
    items: { type: "array", items: runningNodeSchema },
  },
} as const;
export type ApiRunningNodes = XStatic<typeof runningNodesSchema>;

export const runningStatusSchema = {
  type: "string",
  enum: ["scanned", "not-scanned", "unknown"],
} as const;

const runningImageSchema = {
  type: "object",
  required: ["digest", "status", "tags", "running"],
  properties: {
    /** Of an unknown image: the repository whose recycle bin has it, if there is one. */
    repository_name: text,
    digest: text,
    /** `unknown` means that no repository has the image. An index is scanned if all its images are. */
    status: runningStatusSchema,
    tags: texts,
    /** The name under which a node runs it. Only with the permission `running:list`. */
    name: text,
    /** The highest severity. Only a scanned image has one. */
    severity: text,
    running: runningSchema,
  },
} as const;
export type ApiRunningImage = XStatic<typeof runningImageSchema>;

export const runningImagesSchema = {
  type: "object",
  required: ["items", "totals", "reported"],
  properties: {
    /** One page. The images that run on the most nodes come first. */
    items: { type: "array", items: runningImageSchema },
    /** Of all pages and statuses. */
    totals: {
      type: "object",
      required: ["scanned", "not_scanned", "unknown"],
      properties: { scanned: integer, not_scanned: integer, unknown: integer },
    },
    /** False if no node reports its containers, so that an empty list means nothing. */
    reported: { type: "boolean" },
  },
} as const;
export type ApiRunningImages = XStatic<typeof runningImagesSchema>;
