// The signature verdict of a manifest, which the manifest's deletion removes.

import { byManifest, json, table } from "../../base/index.ts";
import type { ImageVerdict } from "./verdict-types.core.ts";

/** Only an image that has attachments has one. Without it, the signatures are verified again. */
export const storedVerdicts = table({
  prefix: ["signing", 16],
  key: byManifest,
  value: json<ImageVerdict>(),
  name: "the signature verdict of",
  repair: "delete",
  // It deletes the key even if it is absent, so as to conflict with a concurrent `putVerdict`.
  deletedWith: {
    manifest: (transaction, image): void => storedVerdicts.delete(transaction, image),
  },
});
