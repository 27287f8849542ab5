// The messages of requests that the store rejects, with only the fields that a rejection needs.

import * as errorpb from "../errorpb.ts";
import { one, string, type Values } from "../field.ts";
import { message } from "../message.ts";
import { Context } from "./context.ts";

const unsupportedRequest = { context: one(1, Context) };
export interface UnsupportedRequest extends Values<typeof unsupportedRequest> {}
/** Stands for the raw coprocessor's request. */
export const UnsupportedRequest = message<UnsupportedRequest>(
  "kvrpcpb.UnsupportedRequest",
  unsupportedRequest,
);

const unsupportedResponse = { regionError: one(1, errorpb.RegionError), error: string(2) };
export interface UnsupportedResponse extends Values<typeof unsupportedResponse> {}
/** Stands for the raw coprocessor's response. */
export const UnsupportedResponse = message<UnsupportedResponse>(
  "kvrpcpb.UnsupportedResponse",
  unsupportedResponse,
);
