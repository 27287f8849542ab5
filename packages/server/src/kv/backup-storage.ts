// Opens the directory or bucket that a request from BR names. The client chooses the path, so a
// directory must be one that the operator allows.

import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { isAbsolute, join, relative, resolve } from "node:path";
import { openDestination } from "@sampan/backup";
import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import type { brpb } from "@sampan/kv/proto";
import type { LogStorage } from "@sampan/kv/store";
import type { S3Encryption } from "@sampan/oci/s3";
import { withoutLinks } from "../config/backup.ts";
import type { Kind } from "../config/kind.ts";
import {
  conflictsWithKey,
  encryptionMode,
  encryptionOf,
  kmsKeyId,
} from "../config/s3-encryption.ts";
import { zstd } from "./zstd.ts";

export interface BackupDirectories {
  /** Null selects the default. */
  readonly allowed: readonly string[] | null;
  /** The data directory, which is never allowed. */
  readonly data: string;
}

export function openBackupStorage(
  env: Env,
  backend: brpb.StorageBackend | null,
  directories: BackupDirectories,
): Promise<LogStorage> {
  if (backend?.local != null) return openDirectory(env, backend.local.path, directories);
  if (backend?.s3 != null) return openBucket(env, backend.s3);
  return Promise.reject(
    new IoError("invalid", "this kind of storage is not supported; use local:// or s3://"),
  );
}

/** A service's working directory is often the root, which would allow everything. */
function defaultDirectories(): readonly string[] {
  return [tmpdir(), process.cwd()].filter((directory) => directory !== "/");
}

async function openDirectory(
  env: Env,
  root: string,
  directories: BackupDirectories,
): Promise<LogStorage> {
  const allowed = directories.allowed ?? defaultDirectories();
  const real = (path: string) => withoutLinks(resolve(path));
  const [data, parents] = [await real(directories.data), await Promise.all(allowed.map(real))];
  const refuse = (path: string, why: string) =>
    new IoError("refused", `the path ${JSON.stringify(path)} ${why}`);
  const check = async (path: string): Promise<void> => {
    if (!isAbsolute(path) || path.includes("\0") || path.split("/").includes("..")) {
      throw refuse(path, "must be absolute, without ..");
    }
    const target = await real(path);
    if (isInside(target, data))
      throw refuse(path, "is in the store's data directory; choose another");
    if (parents.some((parent) => isInside(target, parent))) return;
    const list = allowed.join(", ") || "none";
    throw refuse(
      path,
      `is outside the allowed directories (${list}); add it to the store's --backup-directories`,
    );
  };
  await check(root);
  const destination = await openDestination(env, { directory: root });
  // A link may be anywhere in a file's path.
  const checked = (name: string) => check(`${root}/${name}`);
  return {
    zstd,
    async write(name, content) {
      // The destination writes the file in this folder first.
      for (const path of [name, ".partial"]) await checked(path);
      await destination.write(name, content).catch(rethrowDenied);
      // The write may have created any of the folders above the file.
      const folders = name
        .split("/")
        .map((_, depth, parts) => join(root, ...parts.slice(0, depth)));
      for (const folder of folders) await syncDirectory(folder);
    },
    read: (name, range) =>
      checked(name).then(() => destination.read(name, range).catch(rethrowDenied)),
    size: (name) => checked(name).then(() => destination.size(name).catch(rethrowDenied)),
    async *list(folder) {
      await checked(folder);
      yield* destination.list(folder);
    },
    close: () => destination.close(),
  };
}

function isInside(path: string, directory: string): boolean {
  return relative(directory, path).split("/")[0] !== "..";
}

function rethrowDenied(error: unknown): never {
  const isDenied =
    error instanceof IoError && ["EACCES", "EPERM", "EROFS"].includes(errorCode(error.cause) ?? "");
  throw isDenied ? new IoError("refused", error.message, error.cause) : error;
}

async function syncDirectory(path: string): Promise<void> {
  try {
    const handle = await open(path, "r");
    await handle.sync().finally(() => handle.close());
  } catch (error) {
    // Some network file systems cannot sync a directory.
    if (errorCode(error) === "EINVAL" || errorCode(error) === "ENOTSUP") return;
    throw new IoError("io", `cannot sync ${path}: ${errorMessage(error)}`, error);
  }
}

const awsRegion = /[.-][a-z]{2}(-[a-z]+)+-\d+(\.vpce)?/.source;
/** Only S3's hosts, because other names under amazonaws.com lead to the servers of AWS's customers. */
const awsS3Host = RegExp(
  String.raw`(^|\.)s3(-fips|-accelerate)?(\.dualstack)?(${awsRegion})?\.amazonaws\.com(\.cn)?$`,
);

/** A request carries the store's session token, and the client chooses the endpoint. */
export function mayUseOwnIdentity(endpoint: string, variables: NodeJS.ProcessEnv): boolean {
  if (endpoint === "") return true;
  const { hostname, origin, protocol } = new URL(endpoint);
  if (protocol === "https:" && awsS3Host.test(hostname)) return true;
  const own = variables["AWS_ENDPOINT_URL_S3"] || variables["AWS_ENDPOINT_URL"] || "";
  return URL.parse(own)?.origin === origin;
}

async function openBucket(env: Env, s3: brpb.S3): Promise<LogStorage> {
  const { accessKey: accessKeyId, bucket, endpoint, prefix, secretAccessKey, sessionToken } = s3;
  const unsupported = {
    "storage-class": s3.storageClass,
    acl: s3.acl,
    "role-arn": s3.roleArn,
  };
  for (const [option, value] of Object.entries(unsupported)) {
    if (value !== "")
      throw new IoError("invalid", `the S3 option ${option} is not supported; omit it`);
  }
  if (
    bucket === "" ||
    (endpoint !== "" && !(/^https?:\/\//.test(endpoint) && URL.canParse(endpoint)))
  ) {
    throw new IoError(
      "invalid",
      "S3 needs a bucket, and its endpoint must be an HTTP or HTTPS URL",
    );
  }
  if (accessKeyId === "" && !mayUseOwnIdentity(endpoint, process.env)) {
    throw new IoError(
      "refused",
      `the store does not send its own AWS credentials to ${new URL(endpoint).origin}; ` +
        "give access-key and secret-access-key, or set the store's AWS_ENDPOINT_URL_S3",
    );
  }
  const token = sessionToken === "" ? {} : { sessionToken };
  const destination = await openDestination(env, {
    s3: {
      bucket,
      prefix,
      region: s3.region || null,
      endpoint: endpoint || null,
      pathStyle: s3.forcePathStyle,
      credentials: accessKeyId === "" ? null : { accessKeyId, secretAccessKey, ...token },
      encryption: requestedEncryption(s3),
    },
  });
  return { ...destination, zstd };
}

function requestedEncryption({ sse, sseKmsKeyId }: brpb.S3): S3Encryption | undefined {
  const mode = parseOption("sse", sse, encryptionMode);
  const keyId = parseOption("sse-kms-key-id", sseKmsKeyId, kmsKeyId);
  if (!conflictsWithKey(mode, keyId)) return encryptionOf(mode, keyId);
  throw new IoError("invalid", "the S3 option sse-kms-key-id needs sse=aws:kms");
}

function parseOption<Value>(name: string, text: string, kind: Kind<Value>): Value | null {
  if (text === "") return null;
  const parsed = kind.parse(text);
  if (parsed.ok) return parsed.value;
  throw new IoError("invalid", `the S3 option ${name} ${parsed.error}; expected ${kind.allowed}`);
}
