// The ledger in which `sampan import` records what it has written.

import type { XStatic } from "typebox/schema";

export const ledgerEntriesMax = 50;

export const importLedgerSchema = {
  type: "object",
  required: ["entries"],
  properties: {
    entries: {
      type: "array",
      maxItems: ledgerEntriesMax,
      items: {
        type: "object",
        required: ["key", "value"],
        properties: {
          key: { type: "string", minLength: 1, maxLength: 512, pattern: "^[ -~]*$" },
          /** In a request, null deletes the key. */
          value: { type: ["string", "null"], maxLength: 16_384 },
        },
      },
    },
  },
} as const;
export type ApiImportLedger = XStatic<typeof importLedgerSchema>;

export const importBacklogSchema = {
  type: "object",
  required: ["before", "pending"],
  properties: {
    /** A timestamp of the store. Without one in the request, it is the present. */
    before: { type: "string", pattern: "^[1-9]\\d{0,18}$" },
    /** True if an event from before it has not reached the event log. */
    pending: { type: "boolean" },
  },
} as const;
