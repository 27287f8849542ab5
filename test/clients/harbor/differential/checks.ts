// Sends the same requests to Harbor and to Sampan, and compares the responses.

import { deepEqual } from "node:assert/strict";
import type { Check } from "../../client.ts";
import { type Site, startSampan } from "../servers.ts";
import { compare } from "./compare.ts";
import { writeRecording } from "./recording.ts";
import { runSequence } from "./sequence.ts";

export async function differentialChecks(site: Site): Promise<Check[]> {
  const harbor = await runSequence(site, site.harbor);
  if (process.env["HARBOR_RECORD"]) await writeRecording(harbor);
  const run = async () => {
    const sampan = await runSequence(site, await startSampan(site));
    deepEqual(compare(harbor, sampan).unexpected, []);
  };
  return [{ name: `and Sampan agree on ${Object.keys(harbor).length} requests`, run }];
}
