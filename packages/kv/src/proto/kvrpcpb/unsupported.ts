// The messages of requests that the store rejects, with only the fields that a rejection needs.

import * as errorpb from "../errorpb.ts";
import { harmless, one, string, type Values } from "../field.ts";
import { message } from "../message.ts";
import { Context } from "./context.ts";

const rejected = "The request always fails.";

const unsupportedRequest = {
  context: one(1, Context),
  coprName: harmless(2, rejected),
  coprVersionReq: harmless(3, rejected),
  ranges: harmless(4, rejected),
  data: harmless(5, rejected),
};
export interface UnsupportedRequest extends Values<typeof unsupportedRequest> {}
/** Stands for the raw coprocessor's request. */
export const UnsupportedRequest = message<UnsupportedRequest>(
  "kvrpcpb.RawCoprocessorRequest",
  unsupportedRequest,
);

const unsupportedResponse = { regionError: one(1, errorpb.RegionError), error: string(2) };
export interface UnsupportedResponse extends Values<typeof unsupportedResponse> {}
/** Stands for the raw coprocessor's response. */
export const UnsupportedResponse = message<UnsupportedResponse>(
  "kvrpcpb.UnsupportedResponse",
  unsupportedResponse,
);
