// What the members of a placement driver ask one another, besides what their raft group says.

import { bool, bytes, int32, string, uint64, type Values } from "./field.ts";
import { message } from "./message.ts";
import { service, unary } from "./service.ts";

const joinRequest = {
  name: string(1),
  /** Where the new member is, for clients and for the others: `http://host:port`. */
  url: string(2),
};
export interface JoinRequest extends Values<typeof joinRequest> {}
export const JoinRequest = message<JoinRequest>("sampan.JoinRequest", joinRequest);

const joinAnswer = {
  /** The members' raft group, and who the new one is in it; 0: `refusal` says why not. */
  group: uint64(1),
  peer: uint64(2),
  refusal: string(3),
};
export interface JoinAnswer extends Values<typeof joinAnswer> {}
export const JoinAnswer = message<JoinAnswer>("sampan.JoinAnswer", joinAnswer);

/** Asked by a member without data, of any other: whether it has had some. */
const hasStartedRequest = { name: string(1) };
export interface HasStartedRequest extends Values<typeof hasStartedRequest> {}
export const HasStartedRequest = message<HasStartedRequest>(
  "sampan.HasStartedRequest",
  hasStartedRequest,
);

const hasStartedAnswer = { hasStarted: bool(1) };
export interface HasStartedAnswer extends Values<typeof hasStartedAnswer> {}
export const HasStartedAnswer = message<HasStartedAnswer>(
  "sampan.HasStartedAnswer",
  hasStartedAnswer,
);

/** Over HTTP, as it came to a member that does not lead. */
const pageRequest = { method: string(1), path: string(2), body: string(3) };
export interface PageRequest extends Values<typeof pageRequest> {}
export const PageRequest = message<PageRequest>("sampan.PageRequest", pageRequest);

const pageAnswer = {
  status: int32(1),
  /** JSON. */
  body: bytes(2),
};
export interface PageAnswer extends Values<typeof pageAnswer> {}
export const PageAnswer = message<PageAnswer>("sampan.PageAnswer", pageAnswer);

/** To the member that leads, but for `HasStarted`. */
export const Driver = service("sampan.Driver", {
  Join: unary(JoinRequest, JoinAnswer),
  HasStarted: unary(HasStartedRequest, HasStartedAnswer),
  Page: unary(PageRequest, PageAnswer),
});
