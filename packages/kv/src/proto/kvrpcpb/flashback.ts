// The two phases of a flashback.

import * as errorpb from "../errorpb.ts";
import { bytes, one, string, uint64, type Values } from "../field.ts";
import { message, strictMessage } from "../message.ts";
import { Context } from "./context.ts";

const prepareFlashbackToVersionRequest = {
  context: one(1, Context),
  startKey: bytes(2),
  endKey: bytes(3),
  startTs: uint64(4),
  version: uint64(5),
};
export interface PrepareFlashbackToVersionRequest
  extends Values<typeof prepareFlashbackToVersionRequest> {}
export const PrepareFlashbackToVersionRequest = strictMessage<PrepareFlashbackToVersionRequest>(
  "kvrpcpb.PrepareFlashbackToVersionRequest",
  prepareFlashbackToVersionRequest,
);

const flashbackToVersionRequest = {
  context: one(1, Context),
  version: uint64(2),
  startKey: bytes(3),
  endKey: bytes(4),
  startTs: uint64(5),
  commitTs: uint64(6),
};
export interface FlashbackToVersionRequest extends Values<typeof flashbackToVersionRequest> {}
export const FlashbackToVersionRequest = strictMessage<FlashbackToVersionRequest>(
  "kvrpcpb.FlashbackToVersionRequest",
  flashbackToVersionRequest,
);

const flashbackToVersionResponse = { regionError: one(1, errorpb.RegionError), error: string(2) };
export interface FlashbackToVersionResponse extends Values<typeof flashbackToVersionResponse> {}
/** The response of the first phase has the same fields. */
export const FlashbackToVersionResponse = message<FlashbackToVersionResponse>(
  "kvrpcpb.FlashbackToVersionResponse",
  flashbackToVersionResponse,
);
