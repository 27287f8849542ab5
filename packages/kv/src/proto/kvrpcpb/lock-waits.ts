// The call behind TiDB's table DATA_LOCK_WAITS.

import { WaitForEntry } from "../deadlock.ts";
import { harmless, many, one, type Values } from "../field.ts";
import { message } from "../message.ts";
import { Context } from "./context.ts";

const getLockWaitInfoRequest = {
  context: harmless(one(1, Context), "The response covers the whole store."),
};
export interface GetLockWaitInfoRequest extends Values<typeof getLockWaitInfoRequest> {}
export const GetLockWaitInfoRequest = message<GetLockWaitInfoRequest>(
  "kvrpcpb.GetLockWaitInfoRequest",
  getLockWaitInfoRequest,
);

const getLockWaitInfoResponse = {
  entries: many(3, WaitForEntry),
};
export interface GetLockWaitInfoResponse extends Values<typeof getLockWaitInfoResponse> {}
export const GetLockWaitInfoResponse = message<GetLockWaitInfoResponse>(
  "kvrpcpb.GetLockWaitInfoResponse",
  getLockWaitInfoResponse,
);
