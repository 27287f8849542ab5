// Parses the `blobs` setting: `filesystem`, `s3://BUCKET/PREFIX` or `azure://CONTAINER@ACCOUNT/PREFIX`.

import { err, ok, type Result } from "@sampan/env";
import { type Kind, normalize } from "./kind.ts";

export interface BucketLocation {
  /** The name of the S3 bucket or the Azure container. */
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  /** Absent for S3. The account is null if other settings give it. */
  readonly azure?: { readonly account: string | null };
}

/** The main AWS rules for bucket names. The service reports violations of the others. */
const bucketName = /^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;
/** The characters that S3 calls safe in a key. */
const segment = /^[A-Za-z0-9!_.*'()-]{1,255}$/;
const prefixCharactersMax = 512;

const containerName = /^(?=.{3,63}$)[a-z0-9]+(-[a-z0-9]+)*$/;
const accountHost = /^([a-z0-9]{3,24})(?:\.blob\.core\.windows\.net)?$/i;

/** The value is null for `filesystem`. */
export const blobLocation: Kind<BucketLocation | null> = {
  name: "location",
  placeholder: "LOCATION",
  allowed:
    "s3://BUCKET, s3://BUCKET/PREFIX, azure://CONTAINER, azure://CONTAINER/PREFIX or filesystem",
  parse(text) {
    if (normalize(text) === "filesystem") return ok(null);
    if (looksLikeAzure(text)) return parseAzure(text.trim());
    const parts = /^s3:\/\/([^/]*)(?:\/(.*?))?\/?$/.exec(text.trim());
    if (parts === null) return err("is not a blob storage location");
    const [, bucket = "", path = ""] = parts;
    if (!bucketName.test(bucket)) return err("has an invalid bucket name");
    const prefix = parsePrefix(path);
    return prefix.ok ? ok({ bucket, prefix: prefix.value }) : prefix;
  },
  mayHoldSecret: (text) => /\?|AccountKey=|\bsig=|:\/\/[^/]*:[^/]*@/i.test(text),
};

/** Includes the forms of other tools, which get an error with ours. */
export function looksLikeAzure(text: string): boolean {
  return [
    /^\s*(azure:|(az|azblob|abfss?|wasbs?):\/)/i,
    /^\s*(https?:\/\/)?[\w.-]+\.(blob|dfs)\.(core|storage)\./i,
    /AccountKey=|SharedAccessSignature=/i,
  ].some((form) => form.test(text));
}

function parseAzure(text: string): Result<BucketLocation, string> {
  if (/[?;]/.test(text)) return err("has options or credentials, which have their own settings");
  const url = text.replace(
    /^https:\/\/([a-z0-9]+)\.blob\.core\.windows\.net\/([^/]+)/i,
    "azure://$2@$1",
  );
  const parts = /^azure:\/\/([^/@]*)(?:@([^/]*))?(?:\/(.*?))?\/?$/i.exec(url);
  if (parts === null) return err("is not written as azure://CONTAINER@ACCOUNT/PREFIX");
  const [, bucket = "", host, path = ""] = parts;
  if (!containerName.test(bucket)) {
    return err("has an invalid container name (use 3 to 63 lowercase letters, digits and hyphens)");
  }
  const account = host === undefined ? null : accountHost.exec(host)?.[1]?.toLowerCase();
  if (account === undefined) return err("has an invalid account name after the @");
  const prefix = parsePrefix(path);
  if (!prefix.ok) return prefix;
  // Azure may drop such a dot, so two prefixes could name the same objects.
  if (prefix.value.includes("./")) return err("has a part of its prefix that ends with a dot");
  return ok({ bucket, prefix: prefix.value, azure: { account } });
}

function parsePrefix(path: string): Result<string, string> {
  if (path === "") return ok("");
  const isSafe = path.split("/").every((name) => segment.test(name) && !/^\.\.?$/.test(name));
  if (isSafe && path.length <= prefixCharactersMax) return ok(`${path}/`);
  return err("has an invalid prefix (use letters, digits and !_.*'()- between single slashes)");
}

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

/** The text is stored as the identity of the place, and `blobLocation` accepts it. */
export function formatBucketLocation({ bucket, prefix, azure }: BucketLocation): string {
  if (azure === undefined) return `s3://${bucket}/${prefix}`;
  return `azure://${bucket}${azure.account === null ? "" : `@${azure.account}`}/${prefix}`;
}
