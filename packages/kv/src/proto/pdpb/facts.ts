// Sampan's extension by which stores and PD agree on the facts of core/cluster-facts.ts.

import { bool, one, string, uint64, type Values } from "../field.ts";
import { message } from "../message.ts";
import { RequestHeader, ResponseHeader } from "./header.ts";

const factsRequest = {
  header: one(1, RequestHeader),
  storeId: uint64(2),
  apiVersion: string(3),
  held: string(4),
  wanted: string(5),
  isWrite: bool(6),
  vote: uint64(7),
  hasStrays: bool(8),
};
export interface FactsRequest extends Values<typeof factsRequest> {}
export const FactsRequest = message<FactsRequest>("sampan.FactsRequest", factsRequest);

const factsResponse = {
  header: one(1, ResponseHeader),
  apiVersion: string(2),
  mode: string(3),
  isRecorded: bool(4),
  vote: uint64(5),
  isMixed: bool(6),
};
export interface FactsResponse extends Values<typeof factsResponse> {}
export const FactsResponse = message<FactsResponse>("sampan.FactsResponse", factsResponse);
