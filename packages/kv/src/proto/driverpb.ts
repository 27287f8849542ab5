// Sampan's own calls between PD members, apart from their Raft messages.

import { bool, bytes, int32, repeated, string, uint64, type Values } from "./field.ts";
import { message } from "./message.ts";
import { service, unary } from "./service.ts";

const joinRequest = {
  name: string(1),
  /** The new member's `http://host:port`, for clients and other members. */
  url: string(2),
  supportedFeatures: repeated(string(3)),
};
export interface JoinRequest extends Values<typeof joinRequest> {}
export const JoinRequest = message<JoinRequest>("sampan.JoinRequest", joinRequest);

const joinAnswer = {
  /** The Raft group ID and the new member's peer ID. Both are 0 if `refusal` is set. */
  group: uint64(1),
  peer: uint64(2),
  refusal: string(3),
};
export interface JoinAnswer extends Values<typeof joinAnswer> {}
export const JoinAnswer = message<JoinAnswer>("sampan.JoinAnswer", joinAnswer);

/** A member without data sends this to the others to check whether it has started before. */
const hasStartedRequest = { name: string(1) };
export interface HasStartedRequest extends Values<typeof hasStartedRequest> {}
export const HasStartedRequest = message<HasStartedRequest>(
  "sampan.HasStartedRequest",
  hasStartedRequest,
);

/** `mustJoin` is true if the group exists and the member was not among its initial members. */
const hasStartedAnswer = {
  hasStarted: bool(1),
  mustJoin: bool(2),
  /** The group that the answering member is in, or is about to form. Older releases send 0. */
  group: uint64(3),
  /** True if that group exists, and has the asking member among its members. */
  isExpected: bool(4),
};
export interface HasStartedAnswer extends Values<typeof hasStartedAnswer> {}
export const HasStartedAnswer = message<HasStartedAnswer>(
  "sampan.HasStartedAnswer",
  hasStartedAnswer,
);

/** An HTTP API request that a follower forwards to the leader. */
const pageRequest = {
  method: string(1),
  path: string(2),
  body: string(3),
  caller: string(4),
  /** See `HttpApiRequest.cursor`. */
  cursor: string(5),
};
export interface PageRequest extends Values<typeof pageRequest> {}
export const PageRequest = message<PageRequest>("sampan.PageRequest", pageRequest);

const pageAnswer = {
  status: int32(1),
  /** JSON. */
  body: bytes(2),
  cursor: string(3),
};
export interface PageAnswer extends Values<typeof pageAnswer> {}
export const PageAnswer = message<PageAnswer>("sampan.PageAnswer", pageAnswer);

/** Only the leader serves `Join` and `Page`. Any member serves `HasStarted`. */
export const Driver = service("sampan.Driver", {
  Join: unary(JoinRequest, JoinAnswer),
  HasStarted: unary(HasStartedRequest, HasStartedAnswer),
  Page: unary(PageRequest, PageAnswer),
});
