// The conformance suite of backup destinations.

import { openDestination } from "@sampan/backup";
import { destinationConformance } from "@sampan/backup/testing";
import { createPlace, env } from "../world.ts";

destinationConformance("Azure", async (t) => {
  const { target } = await createPlace();
  const destination = await openDestination(env, { azure: { ...target, prefix: "backups" } });
  t.after(() => destination.close());
  return destination;
});
