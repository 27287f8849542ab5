// The OCI conformance suite, against a registry with its blobs in Azure.

import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { freeEndpoint, startSampan } from "../../clients/registry/registry-under-test.ts";
import { findGo } from "../../clients/scan/go.ts";
import { buildSuite, noGo, runSuite } from "../../conformance/suite.ts";
import { createPlace, newFolder } from "../world.ts";

test("no case of the OCI conformance suite fails", async (t) => {
  const go = findGo();
  if (go === null) return t.skip(noGo);
  const program = await buildSuite(go);
  const place = await createPlace();
  const sampan = await startSampan(newFolder(), {
    ...(await freeEndpoint()),
    environment: place.settings,
  });
  t.after(() => sampan.stop());
  const { passed, failed, skipped, lines } = await runSuite(program, sampan, newFolder());
  t.diagnostic(`cases: ${passed} passed, ${failed} failed, ${skipped} skipped`);
  equal(failed, 0, [...lines, sampan.logTail()].join("\n"));
  ok((await place.list("blobs/")).length > 0, "no blob reached the container");
});
