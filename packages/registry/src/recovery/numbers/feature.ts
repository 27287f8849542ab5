// Keeps the IDs and event numbers of lost commits from being given out again.

import type { Feature } from "../../access/index.ts";
import { skipLostNumbers } from "./skipping.ts";

export function createNumbersFeature(...deps: Parameters<typeof skipLostNumbers>): Feature {
  return { routes: [], loops: [skipLostNumbers(...deps)] };
}
