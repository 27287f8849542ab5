// The IDs that an import reserves, so that objects keep those of their source. Harbor has no such API.

import type { XStatic } from "typebox/schema";

export const importedIdKinds = [
  "group",
  "immutability rule",
  "label",
  "member",
  "preheat instance",
  "preheat policy",
  "project",
  "registry",
  "replication policy",
  "retention policy",
  "robot",
  "scanner",
  "user",
  "webhook",
] as const;
export type ImportedIdKind = (typeof importedIdKinds)[number];

export const importedIdsMax = 200;

const object = {
  type: "object",
  required: ["id", "name"],
  properties: {
    /** A number, or the UUID of a scanner. */
    id: { type: "string", minLength: 1, maxLength: 64 },
    /** The enclosing project, if there is one. */
    project: { type: "string", maxLength: 255 },
    /**
     * A group is named by its DN if it has one, a group's membership by `group:` and that name, and an
     * immutability rule by `REPOSITORIES:TAGS`, with `!` before an exclusion. Retention has no name.
     */
    name: { type: "string", maxLength: 4_096 },
  },
} as const;

export const importedIdsSchema = {
  type: "object",
  required: ["source", "kind", "highest", "objects"],
  properties: {
    /** Identifies the registry that is imported. */
    source: { type: "string", minLength: 1, maxLength: 255 },
    kind: { type: "string", enum: importedIdKinds },
    /** The highest ID of this kind at the source. The first request reserves a range beyond it. */
    highest: { type: "integer", minimum: 0 },
    /** The caller gets each ID when it creates the object of that name. */
    objects: { type: "array", maxItems: importedIdsMax, items: object },
    dry_run: { type: "boolean" },
  },
} as const;
export type ApiImportedIds = XStatic<typeof importedIdsSchema>;

/** `used`: an object of this source got it. `taken`: it is outside the source's range. */
const state = { type: "string", enum: ["reserved", "used", "taken"] } as const;
export type ApiImportedIdState = XStatic<typeof state>;

export const importedIdStatesSchema = {
  type: "object",
  required: ["first", "last", "states"],
  properties: {
    /** The range that is reserved for the source. */
    first: { type: "integer" },
    last: { type: "integer" },
    /** In the order of the request. */
    states: { type: "array", items: state },
  },
} as const;
export type ApiImportedIdStates = XStatic<typeof importedIdStatesSchema>;
