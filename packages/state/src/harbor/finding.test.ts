import { deepEqual } from "node:assert/strict";
import test from "node:test";
import { Findings } from "./finding.ts";

test("only a failure explains a difference, because the other findings exit with 0", () => {
  const findings = new Findings();
  for (const type of ["missing", "conflict", "secret", "changed"] as const) {
    findings.report(type, type, "cause");
    findings.addUnexplained([{ type: "missing", subject: type, message: "differs" }]);
  }
  const added = findings.sorted().filter(({ message }) => message === "differs");
  deepEqual(
    added.map(({ subject }) => subject),
    ["secret", "changed"],
  );
});
