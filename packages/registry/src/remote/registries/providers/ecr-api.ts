// The calls to Amazon ECR's API. The SDK signs the requests, and the shared HTTP client sends them,
// so proxies and CAs apply. The key, region and endpoint are explicit: the SDK never uses the
// server's own AWS identity or the instance metadata service.

import { Readable } from "node:stream";
import {
  BatchDeleteImageCommand,
  CreateRepositoryCommand,
  DescribeRepositoriesCommand,
  ECRClient,
  ECRServiceException,
  GetAuthorizationTokenCommand,
  paginateDescribeImages,
  paginateDescribeRepositories,
} from "@aws-sdk/client-ecr";
import { errorMessage, IoError, ok } from "@sampan/env";
import { BoundedList, type Credentials, type HttpClient } from "@sampan/oci/remote";
import type { EcrAddress } from "../registry-type.core.ts";
import {
  type Answer,
  type ArtifactDetail,
  detailsOf,
  refusal,
  type Signal,
  type TagDeletion,
  textIn,
} from "./provider.ts";

export interface EcrApi {
  /** `token` is the value of a Basic header. */
  getAuthorization(signal: Signal): Answer<{ readonly token: string; readonly endpoint: string }>;
  listRepositories(signal: Signal): Answer<string[]>;
  listDetails(name: string, signal: Signal): Answer<ArtifactDetail[]>;
  ensureRepository(name: string, signal: Signal): Answer<null>;
  deleteTag(deletion: TagDeletion): Answer<null>;
}

interface EcrOptions {
  readonly address: EcrAddress;
  readonly credentials: Credentials;
  readonly retriesMax: number;
}

const responseBytesMax = 16 * 1024 * 1024;

/** ECR returns 400 for all of these. */
const statuses: Readonly<Record<string, number>> = {
  UnrecognizedClientException: 401,
  InvalidSignatureException: 401,
  AccessDeniedException: 403,
  RepositoryNotFoundException: 404,
  RepositoryAlreadyExistsException: 409,
  ThrottlingException: 429,
};

export function createEcrApi(http: HttpClient, options: EcrOptions): EcrApi {
  const { address, credentials, retriesMax } = options;
  const client = new ECRClient({
    region: address.region,
    endpoint: address.api,
    useFipsEndpoint: false,
    useDualstackEndpoint: false,
    credentials: { accessKeyId: credentials.username, secretAccessKey: credentials.password },
    // The mode `auto` would query the instance metadata service.
    defaultsMode: "standard",
    maxAttempts: retriesMax + 1,
    requestHandler: createRequestHandler(http, new URL(address.api)),
  });
  const account = address.account === null ? {} : { registryId: address.account };

  return {
    getAuthorization: (signal) =>
      attempt(signal, async (until) => {
        const answer = await client.send(new GetAuthorizationTokenCommand({}), until);
        const [data] = answer.authorizationData ?? [];
        return { token: textIn(data?.authorizationToken), endpoint: textIn(data?.proxyEndpoint) };
      }),

    listRepositories: (signal) =>
      attempt(signal, async (until) => {
        const list = new BoundedList<string>("ECR's list of repositories");
        const paging = { client, pageSize: 1000 };
        for await (const page of paginateDescribeRepositories(paging, { ...account }, until)) {
          list.addPage(
            (page.repositories ?? []).map(({ repositoryName }) => textIn(repositoryName)),
          );
        }
        return list.items;
      }),

    listDetails: (repositoryName, signal) =>
      attempt(signal, async (until) => {
        const list = new BoundedList<ArtifactDetail>(
          `ECR's list of the images in ${repositoryName}`,
        );
        const paging = { client, pageSize: 1000 };
        const input = { ...account, repositoryName };
        for await (const { imageDetails = [] } of paginateDescribeImages(paging, input, until)) {
          list.addPage(
            imageDetails.flatMap(({ imageDigest, imageTags, imagePushedAt }) =>
              detailsOf(imageDigest, imageTags, imagePushedAt?.getTime()),
            ),
          );
        }
        return list.items;
      }),

    async ensureRepository(repositoryName, signal) {
      const describe = new DescribeRepositoriesCommand({
        ...account,
        repositoryNames: [repositoryName],
      });
      const found = await attempt(signal, (until) => client.send(describe, until));
      // A key that may only push cannot check. The push reports a missing repository.
      if (found.ok || found.error.code === "denied") return ok(null);
      if (found.error.code !== "not-found") return found;
      const create = new CreateRepositoryCommand({ ...account, repositoryName });
      const created = await attempt(signal, (until) => client.send(create, until));
      return created.ok || created.error.status === 409 ? ok(null) : created;
    },

    async deleteTag({ name, tag, signal }) {
      const input = { ...account, repositoryName: name, imageIds: [{ imageTag: tag }] };
      const deleted = await attempt(signal, (until) =>
        client.send(new BatchDeleteImageCommand(input), until),
      );
      if (!deleted.ok) return deleted;
      const [failure] = deleted.value.failures ?? [];
      if (failure === undefined) return ok(null);
      const status = failure.failureCode === "ImageNotFound" ? 404 : 400;
      return refusal(status, `ECR did not delete ${name}:${tag}: ${failure.failureReason}`);
    },
  };
}

/** Converts the SDK's exceptions to the failures and IoErrors of the registry client. */
async function attempt<Value>(
  signal: Signal,
  call: (until: { abortSignal?: AbortSignal }) => Promise<Value>,
): Answer<Value> {
  try {
    return ok(await call(signal === undefined ? {} : { abortSignal: signal }));
  } catch (error) {
    if (error instanceof IoError || signal?.aborted) throw error;
    if (!(error instanceof ECRServiceException)) {
      throw new IoError("protocol", `the request to ECR failed: ${errorMessage(error)}`, error);
    }
    const message = `ECR returned ${error.name}: ${error.message}`;
    const status = statuses[error.name] ?? error.$metadata.httpStatusCode ?? 400;
    if (status >= 500) throw new IoError("server-error", message, error);
    return refusal(status, message);
  }
}

/** Every call of this API is a POST of a small JSON document to the root path. */
function createRequestHandler(http: HttpClient, url: URL) {
  return {
    async handle(
      request: { readonly headers: Record<string, string>; readonly body: string | Uint8Array },
      { abortSignal }: { readonly abortSignal?: unknown } = {},
    ) {
      const { body: sent } = request;
      const bytes = typeof sent === "string" ? Buffer.from(sent) : Buffer.concat([sent]);
      const response = await http.send({
        method: "POST",
        url,
        headers: request.headers,
        body: { bytes: bytes.length, open: () => Readable.from([bytes]) },
        repeatable: true,
        ...(abortSignal instanceof AbortSignal ? { signal: abortSignal } : {}),
      });
      const headers: Record<string, string> = {};
      for (const name of ["content-type", "date", "retry-after", "x-amzn-errortype"]) {
        const value = response.header(name);
        if (value !== null) headers[name] = value;
      }
      const body = Readable.from([await response.bytes(responseBytesMax)]);
      return { response: { statusCode: response.status, headers, body } };
    },
  };
}
