// The routes of /chartrepo. Their handler is loaded by the first request.

import type { Env } from "@sampan/env";
import { type ApiRequest, type Context, projectParams, route } from "../../access/index.ts";
import type { ChartDeps, ChartParams, createChartHandler } from "./charts.api.ts";

const fileParams = {
  ...projectParams,
  properties: { ...projectParams.properties, "*": { type: "string", maxLength: 1024 } },
} as const;

export function chartRoutes(env: Env, deps: ChartDeps) {
  let loading: Promise<ReturnType<typeof createChartHandler>> | undefined;
  const shared = {
    method: "GET",
    access: { ofProject: "repository:pull" },
    async handle(context: Context, request: ApiRequest<ChartParams>) {
      loading ??= import("./charts.api.ts").then((loaded) => loaded.createChartHandler(env, deps));
      return (await loading)(context, request);
    },
  } as const;
  return [
    route({
      ...shared,
      operation: "sampanGetChartIndex",
      path: "/chartrepo/:project/index.yaml",
      schema: { params: projectParams },
    }),
    route({
      ...shared,
      operation: "sampanGetChartFile",
      path: "/chartrepo/:project/*",
      schema: { params: fileParams },
    }),
  ];
}
