// Opens a destination of either kind.

import { type Env, IoError } from "@sampan/env";
import type { Destination } from "./destination.ts";
import { createDirectoryDestination } from "./directory.ts";

export interface S3DestinationOptions {
  readonly bucket: string;
  readonly prefix: string;
  readonly region: string;
  readonly endpoint: string | null;
  readonly pathStyle: boolean;
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string } | null;
  readonly checksums?: "auto" | "on" | "off" | undefined;
  readonly partBytes?: number | null | undefined;
}

export type DestinationOptions =
  | { readonly directory: string }
  | { readonly s3: S3DestinationOptions };

/** Reads and writes nothing yet. The caller must close the result. */
export async function openDestination(
  _env: Env,
  options: DestinationOptions,
): Promise<Destination> {
  if ("directory" in options) return createDirectoryDestination(options.directory);
  throw new IoError("refused", "this build cannot back up to S3");
}
