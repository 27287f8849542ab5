import { equal } from "node:assert/strict";
import test from "node:test";
import { errorCodeHeader, errorCodeOf } from "./error-codes.ts";

test("the header gives the code, and a missing or unknown one is null", () => {
  equal(errorCodeOf(new Headers({ [errorCodeHeader]: "wrong-code" })), "wrong-code");
  equal(errorCodeOf(new Headers({ [errorCodeHeader]: "of-a-later-release" })), null);
  equal(errorCodeOf(new Headers()), null);
});
