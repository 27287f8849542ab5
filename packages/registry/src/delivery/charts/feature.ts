// Serves a project's OCI charts as a Helm chart repository, at the address that Harbor's ChartMuseum had.
// It stores nothing, and finds the charts in the list index (content/manifests/list-rows.ts).

import type { Env } from "@sampan/env";
import type { Feature } from "../../access/index.ts";
import type { ChartDeps } from "./charts.api.ts";
import { chartRoutes } from "./routes.api.ts";

export function createChartsFeature(env: Env, deps: ChartDeps): Feature {
  return { routes: chartRoutes(env, deps) };
}
