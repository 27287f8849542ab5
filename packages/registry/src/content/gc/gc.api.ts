// Harbor's garbage collection API, which runs garbage-collection.job.ts.

import { err, ok, type Result } from "@sampan/env";
import { systemJobRoutes } from "../../access/index.ts";
import type { Attributes } from "../../base/index.ts";
import { garbageCollection } from "./collect.job.ts";

export const gcRoutes = systemJobRoutes({
  kind: garbageCollection,
  path: "/api/v2.0/system/gc",
  resource: "garbage-collection",
  operations: {
    schedule: "getGCSchedule",
    create: "createGCSchedule",
    update: "updateGCSchedule",
    history: "getGCHistory",
    get: "getGC",
    stop: "stopGC",
    log: "getGCLog",
  },
  parse: parseParameters,
});

const workersMax = 10;

/** `workers` and `delete_tag` have no effect. They are validated and echoed, as in Harbor. */
function parseParameters(parameters: Attributes): Result<Attributes, string> {
  const workers = parameters["workers"] ?? 1;
  const isCount = typeof workers === "number" && Number.isInteger(workers);
  if (!isCount || workers < 1 || workers > workersMax) {
    return err(`workers must be an integer from 1 to ${workersMax}`);
  }
  return ok({
    delete_untagged: parameters["delete_untagged"] === true,
    delete_tag: parameters["delete_tag"] === true,
    dry_run: parameters["dry_run"] === true,
    workers,
  });
}
