// The conformance suite that every engine must pass. It tests each statement in engine.ts.

import { test } from "node:test";
import { batchCases } from "./conformance/batches.ts";
import { checkpointCases } from "./conformance/checkpoints.ts";
import { closingCases } from "./conformance/closing.ts";
import type { EngineCase, EngineUnderTest } from "./conformance/engine-case.ts";
import { iteratorCases } from "./conformance/iterators.ts";
import { orderCases } from "./conformance/order.ts";
import { readCases } from "./conformance/reads.ts";
import { seekCases } from "./conformance/seeks.ts";
import { snapshotCases } from "./conformance/snapshots.ts";
import { tableCases } from "./conformance/tables.ts";

export type { EngineUnderTest } from "./conformance/engine-case.ts";

const cases: readonly EngineCase[] = [
  ...readCases,
  ...batchCases,
  ...orderCases,
  ...snapshotCases,
  ...iteratorCases,
  ...seekCases,
  ...closingCases,
  ...checkpointCases,
];

export function engineConformance(name: string, create: () => Promise<EngineUnderTest>): void {
  for (const each of [...cases, ...tableCases]) {
    test(`${name}: ${each.sentence}`, async (context) => {
      const under = await create();
      try {
        const isUnsupported = tableCases.includes(each) && under.engine.tables === undefined;
        if (isUnsupported) context.skip("the engine has no table files");
        else await each.run(under);
      } finally {
        await under.engine.close();
        await under.dispose();
      }
    });
  }
}
