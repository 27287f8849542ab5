// What the registry adds to the roll-outs that it reads from its supernodes.

import type { XStatic } from "typebox/schema";
import { rollOutDetailSchema } from "./roll-outs.ts";

export const rollOutViewSchema = {
  type: "object",
  required: [...rollOutDetailSchema.required, "visible_nodes"],
  properties: {
    ...rollOutDetailSchema.properties,
    /** The nodes that the caller may list. `pulled` means those that are done, pulling or failed. */
    visible_nodes: { type: "string", enum: ["all", "pulled", "none"] },
  },
} as const;
export type ApiRollOutView = XStatic<typeof rollOutViewSchema>;

export const rollOutSupernodeSchema = {
  type: "object",
  required: ["state"],
  properties: {
    /** `refused` means a wrong token. */
    state: { type: "string", enum: ["up", "down", "refused"] },
    /** Only administrators get this and `error`. Absent for the supernode in the registry's process. */
    url: { type: "string" },
    error: { type: "string" },
  },
} as const;
export type ApiRollOutSupernode = XStatic<typeof rollOutSupernodeSchema>;
