// PD's request and response headers, and its timestamp (TSO) requests.

import {
  enumeration,
  harmless,
  int64,
  one,
  string,
  uint32,
  uint64,
  type Values,
} from "../field.ts";
import { message, strictMessage } from "../message.ts";

export const ErrorType = {
  ok: 0,
  unknown: 1,
  notBootstrapped: 2,
  storeTombstone: 3,
  alreadyBootstrapped: 4,
  incompatibleVersion: 5,
  regionNotFound: 6,
  globalConfigNotFound: 7,
  duplicatedEntry: 8,
  entryNotFound: 9,
  invalidValue: 10,
  dataCompacted: 11,
  regionsNotContainAllKeyRange: 12,
} as const;

const caller = "It only names the caller.";

const requestHeader = {
  clusterId: uint64(1),
  senderId: harmless(uint64(2), caller),
  callerId: harmless(string(3), caller),
  callerComponent: harmless(string(4), caller),
};
export interface RequestHeader extends Values<typeof requestHeader> {}
export const RequestHeader = message<RequestHeader>("pdpb.RequestHeader", requestHeader);

const headerError = {
  type: enumeration(1),
  message: string(2),
};
/** `pdpb.Error` on the wire. */
export interface HeaderError extends Values<typeof headerError> {}
export const HeaderError = message<HeaderError>("pdpb.Error", headerError);

const responseHeader = {
  clusterId: uint64(1),
  error: one(2, HeaderError),
};
export interface ResponseHeader extends Values<typeof responseHeader> {}
export const ResponseHeader = message<ResponseHeader>("pdpb.ResponseHeader", responseHeader);

const timestamp = {
  physical: int64(1),
  logical: int64(2),
  suffixBits: uint32(3),
};
export interface Timestamp extends Values<typeof timestamp> {}
export const Timestamp = message<Timestamp>("pdpb.Timestamp", timestamp);

const tsoRequest = {
  header: one(1, RequestHeader),
  count: uint32(2),
  dcLocation: harmless(string(3), "Every timestamp is global, so it is valid in every location."),
};
export interface TsoRequest extends Values<typeof tsoRequest> {}
export const TsoRequest = message<TsoRequest>("pdpb.TsoRequest", tsoRequest);

const tsoResponse = {
  header: one(1, ResponseHeader),
  count: uint32(2),
  timestamp: one(3, Timestamp),
};
export interface TsoResponse extends Values<typeof tsoResponse> {}
export const TsoResponse = message<TsoResponse>("pdpb.TsoResponse", tsoResponse);

const getMinTSRequest = {
  header: one(1, RequestHeader),
  /** Sampan's extension: a restored timestamp that the result should exceed. */
  after: uint64(1000),
};
export interface GetMinTSRequest extends Values<typeof getMinTSRequest> {}
export const GetMinTSRequest = message<GetMinTSRequest>("pdpb.GetMinTSRequest", getMinTSRequest);

const getMinTSResponse = {
  header: one(1, ResponseHeader),
  timestamp: one(2, Timestamp),
};
export interface GetMinTSResponse extends Values<typeof getMinTSResponse> {}
export const GetMinTSResponse = message<GetMinTSResponse>(
  "pdpb.GetMinTSResponse",
  getMinTSResponse,
);

const setExternalTimestampRequest = {
  header: one(1, RequestHeader),
  timestamp: uint64(2),
};
export interface SetExternalTimestampRequest extends Values<typeof setExternalTimestampRequest> {}
export const SetExternalTimestampRequest = strictMessage<SetExternalTimestampRequest>(
  "pdpb.SetExternalTimestampRequest",
  setExternalTimestampRequest,
);

const setExternalTimestampResponse = {
  header: one(1, ResponseHeader),
};
export interface SetExternalTimestampResponse extends Values<typeof setExternalTimestampResponse> {}
export const SetExternalTimestampResponse = message<SetExternalTimestampResponse>(
  "pdpb.SetExternalTimestampResponse",
  setExternalTimestampResponse,
);

const getExternalTimestampRequest = {
  header: one(1, RequestHeader),
};
export interface GetExternalTimestampRequest extends Values<typeof getExternalTimestampRequest> {}
export const GetExternalTimestampRequest = message<GetExternalTimestampRequest>(
  "pdpb.GetExternalTimestampRequest",
  getExternalTimestampRequest,
);

const getExternalTimestampResponse = {
  header: one(1, ResponseHeader),
  timestamp: uint64(2),
};
export interface GetExternalTimestampResponse extends Values<typeof getExternalTimestampResponse> {}
export const GetExternalTimestampResponse = message<GetExternalTimestampResponse>(
  "pdpb.GetExternalTimestampResponse",
  getExternalTimestampResponse,
);
