// The features of the cluster simulation. Each name selects a random stream.

import type { CreateFeature } from "./feature.ts";
import { createSiteLoss } from "./site-loss.ts";

export const features: Readonly<Record<string, CreateFeature>> = {
  "site-loss": createSiteLoss,
};
