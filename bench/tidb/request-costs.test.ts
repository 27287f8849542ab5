import { deepEqual, throws } from "node:assert/strict";
import { test } from "node:test";
import { costsByRequest, type Sample } from "./request-costs.ts";

function sample(cpuMs: number, requests: Record<string, number>): Sample {
  return { cpuMs, requests: new Map(Object.entries(requests)) };
}

test("a type's price excludes the requests that earlier loads have priced", () => {
  const steps = [
    { types: ["Tso"], sample: sample(0.5, { Tso: 0.5 }) },
    { types: ["Get"], sample: sample(21, { Tso: 1, Get: 10 }) },
    {
      types: ["Prewrite", "Commit"],
      sample: sample(16, { Tso: 2, Get: 3, Prewrite: 2, Commit: 2 }),
    },
  ] as const;
  const whole = sample(40, { Tso: 5, Get: 10, Prewrite: 1, Commit: 1, Scan: 0.5, BatchGet: 0.001 });
  deepEqual(costsByRequest(steps, whole), {
    "Tso: requests": 5,
    "Tso: CPU ms": 5,
    "Get: requests": 10,
    "Get: CPU ms": 20,
    "Prewrite: requests": 1,
    "Commit: requests": 1,
    "Prewrite and Commit: CPU ms": 4,
    "Scan: requests": 0.5,
    "sum of these: CPU ms": 29,
    "whole transaction: CPU ms": 40,
  });
});

test("a load that does not send its type is an error", () => {
  const idle = sample(1, { Tso: 1 });
  throws(
    () => costsByRequest([{ types: ["Get"], sample: idle }], idle),
    /Get sent no such request/,
  );
});
