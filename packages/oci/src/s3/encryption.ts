// Asks for server-side encryption. The requests that create an object always carry the headers.
//
// Services disagree on the other requests of a multipart upload. AWS rejects the headers on a part,
// which inherits the encryption of its upload. MinIO applies a policy that demands them to each part
// and to the completion too. So these requests get the headers only after one was denied without them.

import { errorCode } from "@sampan/env";
import { isRequest, type S3Encryption } from "./client.ts";
import { mayRejectFeature, readS3Failure } from "./errors.ts";

export type EncryptionHeaders = Readonly<Record<string, string>>;

/** A service that denies a large body without reading it may reset the connection instead. */
const resetCodes = ["ECONNRESET", "EPIPE"];

export class Encryption {
  readonly headers: EncryptionHeaders;
  #isNeededOnParts = false;

  constructor(encryption: S3Encryption | undefined) {
    this.headers = encryption === undefined ? {} : headersOf(encryption);
  }

  /** Sends a part or the completion of a multipart upload, with the headers if the service needs them. */
  async continueUpload<T>(send: (headers: EncryptionHeaders) => Promise<T>): Promise<T> {
    if (Object.keys(this.headers).length === 0) return await send({});
    if (this.#isNeededOnParts) {
      try {
        return await send(this.headers);
      } catch (error) {
        if (!mayRejectFeature(error)) throw error;
        // The denial was temporary, and the request that followed it merely tolerated the headers.
        this.#isNeededOnParts = false;
      }
    }
    try {
      return await send({});
    } catch (denial) {
      const isDenied = readS3Failure(denial).name === "AccessDenied";
      if (!isDenied && !resetCodes.includes(errorCode(denial) ?? "")) throw denial;
      const result = await send(this.headers).catch((error: unknown) => {
        throw mayRejectFeature(error) ? denial : error;
      });
      this.#isNeededOnParts = true;
      return result;
    }
  }
}

function headersOf(encryption: S3Encryption): EncryptionHeaders {
  const name = "x-amz-server-side-encryption";
  if (encryption.type === "sse-s3") return { [name]: "AES256" };
  const { keyId } = encryption;
  return { [name]: "aws:kms", ...(keyId !== null && { [`${name}-aws-kms-key-id`]: keyId }) };
}

type Middleware = <Args extends { readonly request: unknown }, Result>(
  next: (args: Args) => Result,
) => (args: Args) => Result;

interface Command {
  readonly middlewareStack: { add(middleware: Middleware, options: { step: "build" }): void };
}

/** Adds the headers before the request is signed. The SDK's commands for parts have no fields for them. */
export function withHeaders<C extends Command>(headers: EncryptionHeaders, command: C): C {
  if (Object.keys(headers).length === 0) return command;
  command.middlewareStack.add(
    (next) => (args) => {
      if (isRequest(args.request)) Object.assign(args.request.headers, headers);
      return next(args);
    },
    { step: "build" },
  );
  return command;
}
