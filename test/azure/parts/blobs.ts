// The conformance suite of blob stores.

import { asOwner, bucketConformance } from "../../s3/bucket-conformance.ts";
import { createPlace, env } from "../world.ts";

bucketConformance(env, "Azure", async () => ({ ...asOwner, azure: (await createPlace()).target }));
