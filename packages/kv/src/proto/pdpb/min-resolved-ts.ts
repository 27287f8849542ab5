// A store's report of the least safe timestamp of its replicas.

import { one, uint64, type Values } from "../field.ts";
import { message } from "../message.ts";
import { RequestHeader, ResponseHeader } from "./header.ts";

const request = { header: one(1, RequestHeader), storeId: uint64(2), minResolvedTs: uint64(3) };
export interface ReportMinResolvedTsRequest extends Values<typeof request> {}
export const ReportMinResolvedTsRequest = message<ReportMinResolvedTsRequest>(
  "pdpb.ReportMinResolvedTsRequest",
  request,
);

const response = { header: one(1, ResponseHeader) };
export interface ReportMinResolvedTsResponse extends Values<typeof response> {}
export const ReportMinResolvedTsResponse = message<ReportMinResolvedTsResponse>(
  "pdpb.ReportMinResolvedTsResponse",
  response,
);
