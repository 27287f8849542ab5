// Which signatures a verdict keeps, which of them the gate accepts, and what a denial says.

import assert from "node:assert/strict";
import { test } from "node:test";
import { computeDigest } from "@sampan/oci/model";
import type { Rejection } from "@sampan/trust/model";
import type { CheckedSignature } from "../../content/assessments/verdict-types.core.ts";
import { explainDenial, isAccepted, selectSignatures } from "./verdict.core.ts";

function signatureOf(verdict: CheckedSignature["verdict"]): CheckedSignature {
  const digest = computeDigest(new Uint8Array());
  return { digest, isTagged: false, format: "notation", layer: "", verdict };
}

const rejected = (reason: Rejection) => signatureOf({ valid: false, reason, message: "the cause" });
const valid = signatureOf({ valid: true, signer: "ci", identity: "CN=CI", validUntilMs: 1_000 });

test("a valid signature is accepted until it expires", () => {
  assert.deepEqual([isAccepted(valid, 999), isAccepted(valid, 1_000)], [true, false]);
  assert.equal(isAccepted(rejected("invalid"), 0), false);
});

test("junk neither displaces a valid signature nor enlarges the verdict", () => {
  const junk = Array.from({ length: 1_000 }, () => rejected("invalid"));
  assert.deepEqual(selectSignatures([...junk, valid]), [valid, ...junk.slice(0, 3)]);
});

test("a denial gives the most useful reason, and says if signatures were skipped", () => {
  const signatures = [rejected("invalid"), rejected("expired"), rejected("unknown-signer")];
  const verdict = { revision: "", attachments: "", untilMs: null, isComplete: true, signatures };
  assert.equal(
    explainDenial("notation", [verdict]),
    "expired: the image has no valid notation signature: the cause",
  );
  assert.match(
    explainDenial("cosign", [{ ...verdict, isComplete: false }]),
    /^unsigned: .* too many signatures/,
  );
});
