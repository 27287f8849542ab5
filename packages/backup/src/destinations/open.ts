// Opens a destination of either kind. The AWS SDK is loaded only for S3.

import type { Env } from "@sampan/env";
import type { RangedDestination } from "./destination.ts";
import { createDirectoryDestination } from "./directory.ts";
import type { S3DestinationOptions } from "./s3.ts";

export type { S3DestinationOptions };

export type DestinationOptions =
  | { readonly directory: string }
  | { readonly s3: S3DestinationOptions };

/** Writes nothing yet. The caller must close the result. */
export async function openDestination(
  env: Env,
  options: DestinationOptions,
): Promise<RangedDestination> {
  if ("directory" in options) return createDirectoryDestination(options.directory);
  // Operators cannot act on the SDK's warning about future Node requirements.
  process.env["AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED"] ??= "true";
  const { openS3Destination } = await import("./s3.ts");
  return await openS3Destination(env, options.s3);
}
