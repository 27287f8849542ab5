import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { decode, encode, headBytes } from "../wire/codec.ts";
import type { MessageOf } from "../wire/messages.ts";
import { sourceFailure } from "./refusals.ts";
import type { Refusal } from "./source.ts";
import { refusalFromWire, refusalToWire } from "./wire-refusals.ts";

function send(refusal: Refusal, hasFeature: boolean): MessageOf<"refused"> {
  const fields = refusalToWire({ supports: () => hasFeature }, refusal);
  const frame = encode({ type: "refused", request: 1, ...fields });
  return decode("refused", frame.subarray(headBytes)) as MessageOf<"refused">;
}

test("every cause arrives, with the feature or without", () => {
  for (const [cause, status] of [
    ["denied", 403],
    ["wrong-login", 401],
    ["not-found", 404],
    ["blocked", 412],
    ["outage", 401],
    ["outage", 503],
    ["unconfirmed", 404],
    ["declined", 403],
    ["too-large", 502],
  ] as const) {
    for (const hasFeature of [true, false]) {
      const sent = send(sourceFailure(cause, status, "no"), hasFeature);
      deepEqual(["cause" in sent, refusalFromWire(sent).cause], [hasFeature, cause]);
    }
  }
});

test("the wording counts only if the message has no cause", () => {
  const refused = { status: 401, challenge: "", message: "the token service is unavailable: 503" };
  equal(refusalFromWire(refused).cause, "outage");
  equal(refusalFromWire({ ...refused, cause: "denied" }).cause, "denied");
  equal(refusalFromWire({ ...refused, cause: "of-a-later-release" }).cause, "declined");
});
