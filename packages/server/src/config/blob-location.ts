// Parses the `blobs` setting: `filesystem` or `s3://BUCKET/PREFIX`.

import { err, ok } from "@sampan/env";
import { type Kind, normalize } from "./kind.ts";

export interface BucketLocation {
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
}

/** The main AWS rules for bucket names. The service reports violations of the others. */
const bucketName = /^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;
/** The characters that S3 calls safe in a key. */
const segment = /^[A-Za-z0-9!_.*'()-]{1,255}$/;
const prefixCharactersMax = 512;

/** The value is null for `filesystem`. */
export const blobLocation: Kind<BucketLocation | null> = {
  name: "location",
  placeholder: "LOCATION",
  allowed: "s3://BUCKET, s3://BUCKET/PREFIX or filesystem",
  parse(text) {
    if (normalize(text) === "filesystem") return ok(null);
    const parts = /^s3:\/\/([^/]*)(?:\/(.*?))?\/?$/.exec(text.trim());
    if (parts === null) return err("is not a blob storage location");
    const [, bucket = "", path = ""] = parts;
    if (!bucketName.test(bucket)) return err("has an invalid bucket name");
    if (path === "") return ok({ bucket, prefix: "" });
    const segments = path.split("/");
    const isSafe = segments.every((name) => segment.test(name) && name !== "." && name !== "..");
    if (!isSafe || path.length > prefixCharactersMax) {
      return err("has an invalid prefix (use letters, digits and !_.*'()- between single slashes)");
    }
    return ok({ bucket, prefix: `${path}/` });
  },
};

export const region: Kind<string> = {
  name: "region",
  placeholder: "REGION",
  allowed: "the name of a region, such as eu-central-1",
  parse(text) {
    const name = text.trim();
    return /^[A-Za-z0-9-]{1,64}$/.test(name) ? ok(name) : err("is not a region name");
  },
};

export const takeOverCode: Kind<string> = {
  name: "code",
  placeholder: "CODE",
  allowed: "the code that the registry printed, such as t4f2a09c1e",
  parse(text) {
    const code = text.trim().toLowerCase();
    return /^t[0-9a-f]{9}$/.test(code) ? ok(code) : err("is not a take-over code");
  },
};

export function formatBucketLocation({ bucket, prefix }: BucketLocation): string {
  return `s3://${bucket}/${prefix}`;
}
