// Serves a project's OCI charts as a Helm chart repository, at the address that Harbor's ChartMuseum had.
// It stores nothing, and finds the charts in the list index (content/manifests/list-rows.ts).

import type { Env } from "@sampan/env";
import type { Feature } from "../../management/feature.ts";
import { projectParams, type Route } from "../../management/route.ts";
import type { ChartDeps } from "./charts.api.ts";

const fileParams = {
  ...projectParams,
  properties: { ...projectParams.properties, "*": { type: "string", maxLength: 1024 } },
} as const;

export function createChartsFeature(env: Env, deps: ChartDeps): Feature {
  let loading: Promise<Route["handle"]> | undefined;
  const route = (operation: string, file: string, params: object): Route => ({
    operation,
    method: "GET",
    path: `/chartrepo/:project/${file}`,
    access: { ofProject: "repository:pull" },
    schema: { params },
    async handle(context, request) {
      loading ??= import("./charts.api.ts").then((loaded) => loaded.createChartHandler(env, deps));
      return (await loading)(context, request);
    },
  });
  return {
    routes: [
      route("sampanGetChartIndex", "index.yaml", projectParams),
      route("sampanGetChartFile", "*", fileParams),
    ],
  };
}
