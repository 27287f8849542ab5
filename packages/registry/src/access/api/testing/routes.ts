// All routes of the management API, for tests that go through them. Their handlers are never called.

import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Store } from "@sampan/kv/txn";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { openApiRoute } from "../openapi.ts";
import type { Route } from "../route.ts";
import { createTestFeatures } from "./features.ts";

const { env } = createSimulatedWorld(1);
// Creating a feature does no IO, so nothing touches the store.
const features = createTestFeatures(env, {} as Store, createMemoryBlobs(env));

export const routes: readonly Route[] = [
  ...features.flatMap((feature) => feature.routes),
  openApiRoute(() => routes),
];
