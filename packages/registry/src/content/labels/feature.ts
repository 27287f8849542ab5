// Labels, and their assignment to artifacts.

import { type Feature, withDeps } from "../../access/index.ts";
import { artifactLabelRoutes } from "./artifact-labels.api.ts";
import { type LabelDeps, labelRoutes } from "./labels.api.ts";

export function createLabelsFeature(deps: LabelDeps): Feature {
  return { routes: [...withDeps(deps, labelRoutes), ...artifactLabelRoutes] };
}
