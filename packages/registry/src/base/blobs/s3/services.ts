// What differs between S3 and Azure when a blob store is opened. Each SDK is loaded only for its service.

import type { Env } from "@sampan/env";
import type { AzureLocation, Objects, RequestFailure, RequestOptions } from "@sampan/oci/objects";
import type { S3RequestOptions, S3Target } from "@sampan/oci/s3";

export interface BucketService {
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  /** The bucket and the prefix, for messages. */
  readonly url: string;
  /** Is true if the permission to write an object does not include reading it. */
  readonly hasKmsKey: boolean;
  connect(options: RequestOptions): Objects;
  /** Returns the cause and the remedy, without any secret. */
  explain(failure: RequestFailure): string;
}

export async function s3Service(
  env: Env,
  given: S3RequestOptions & { readonly place: S3Target; readonly prefix: string },
): Promise<BucketService> {
  const { S3Objects } = await import("@sampan/oci/s3");
  const { place, prefix } = given;
  return {
    prefix,
    url: `s3://${place.bucket}/${prefix}`,
    hasKmsKey: place.encryption?.type === "sse-kms",
    connect: (options) => new S3Objects(env, place, { ...given, ...options }),
    explain: (failure) => explainS3(failure, place),
  };
}

export async function azureService(env: Env, location: AzureLocation): Promise<BucketService> {
  const { AzureObjects } = await import("@sampan/oci/azure");
  const { container, prefix, endpoint } = location;
  return {
    prefix,
    url: `azure://${container}/${prefix}`,
    hasKmsKey: false,
    connect: (options) => new AzureObjects(env, location, options),
    explain({ name, status, message }) {
      const step = azureSteps[name] ?? (message || "check the blobs and azure* settings");
      return `${step} (${endpoint}: ${status === null ? "" : `${status} `}${name})`;
    },
  };
}

/** Azure's own errors already have a remedy in their message. */
const azureSteps: Readonly<Record<string, string>> = {
  ENOTFOUND: "cannot resolve the host name; correct azureAccount or azureEndpoint",
  ECONNREFUSED: "connection refused; start the service, or correct azureEndpoint",
};

/** The cause and remedy for each S3 error name. */
const s3Steps: Readonly<Record<string, string>> = {
  NoSuchBucket: "no such bucket; create it, or correct the blobs setting",
  InvalidAccessKeyId: "the access key is unknown; correct s3AccessKey",
  SignatureDoesNotMatch: "the secret key does not match the access key; correct s3SecretKey",
  AccessDenied:
    "access denied; the key needs permission to get, put, list and delete objects, and " +
    "to list and abort multipart uploads; if the bucket requires encryption, check s3Encryption, " +
    "s3KmsKeyId and the permission to use that key",
  CredentialsProviderError:
    "no credentials were found; set SAMPAN_S3_ACCESS_KEY and SAMPAN_S3_SECRET_KEY, or AWS_PROFILE",
  PermanentRedirect: "the bucket is in another region; set s3Region",
  AuthorizationHeaderMalformed: "the bucket is in another region; set s3Region",
  RequestTimeTooSkewed: "this machine's clock differs too much from the service's; synchronize it",
  ENOTFOUND: "cannot resolve the host name; correct s3Endpoint, or set s3PathStyle",
  ECONNREFUSED: "connection refused; start the service, or correct s3Endpoint",
};

function explainS3(failure: RequestFailure, { endpoint, region }: S3Target): string {
  const service = endpoint ?? `AWS in ${region}`;
  const status = failure.status === null ? "" : `${failure.status} `;
  const step = s3Steps[failure.name];
  if (step !== undefined) return `${step} (${service}: ${status}${failure.name})`;
  const said = failure.message === "" ? failure.name : `${failure.name}: ${failure.message}`;
  return `${service}: ${status}${said}; check the blobs and s3* settings`;
}
