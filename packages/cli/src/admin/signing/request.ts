// Turns the options of `sampan trust add` into a request. No private key leaves the machine.

import { errorMessage } from "@sampan/env";
import type { ApiSignerRequest } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { parseJsonObject, readPem, readSmallFile, rejectUnused } from "../../input.ts";

export interface SignerOptions {
  readonly key?: string;
  readonly identity?: string;
  readonly identityPattern?: string;
  readonly issuer?: string;
  readonly trustedRoot?: string;
  readonly certificate?: string;
  readonly subject?: string;
  readonly timestampCertificate?: string;
}

export async function signerRequestOf(
  name: string,
  options: SignerOptions,
): Promise<ApiSignerRequest> {
  const { key, identity, identityPattern, certificate, timestampCertificate } = options;
  const keylessFlags = {
    "--identity": identity,
    "--identity-pattern": identityPattern,
    "--issuer": options.issuer,
    "--trusted-root": options.trustedRoot,
  };
  const certificateFlags = {
    "--certificate": certificate,
    "--subject": options.subject,
    "--timestamp-certificate": timestampCertificate,
  };
  if (key !== undefined) {
    rejectUnused({ ...keylessFlags, ...certificateFlags }, "with --key");
    return { name, type: "key", public_key: await readPublicPem("--key", key) };
  }
  if (certificate !== undefined) {
    rejectUnused(keylessFlags, "with --certificate");
    const request: ApiSignerRequest = {
      name,
      type: "certificate",
      subject: required(options.subject, "--certificate needs --subject"),
      certificates: await readPublicPem("--certificate", certificate),
    };
    if (timestampCertificate === undefined) return request;
    const roots = await readPublicPem("--timestamp-certificate", timestampCertificate);
    return { ...request, timestamp_certificates: roots };
  }
  const given = required(
    identity ?? identityPattern,
    "name the signer with --key, --identity, --identity-pattern or --certificate",
  );
  const flag = identity === undefined ? "--identity-pattern" : "--identity";
  rejectUnused(certificateFlags, `with ${flag}`);
  if (identity !== undefined)
    rejectUnused({ "--identity-pattern": identityPattern }, `with ${flag}`);
  const issuer = required(options.issuer, `${flag} needs --issuer`);
  const path = required(
    options.trustedRoot,
    `${flag} needs --trusted-root, the trusted_root.json of your Sigstore instance`,
  );
  return {
    name,
    type: "keyless",
    ...(identity === undefined ? { identity_pattern: given } : { identity }),
    issuer,
    trusted_root: await readTrustedRoot(path),
  };
}

function required(value: string | undefined, message: string): string {
  if (value === undefined) throw new CommandFailure(message, 2);
  return value;
}

async function readPublicPem(flag: string, path: string): Promise<string> {
  const text = await readPem(flag, path);
  rejectPrivateKey(flag, path, text);
  return text;
}

async function readTrustedRoot(path: string): Promise<string> {
  let text: string;
  try {
    text = JSON.stringify(parseJsonObject(await readSmallFile(path)));
  } catch (error) {
    throw new CommandFailure(`--trusted-root: cannot read ${path}: ${errorMessage(error)}`, 2);
  }
  rejectPrivateKey("--trusted-root", path, text);
  return text;
}

function rejectPrivateKey(flag: string, path: string, text: string): void {
  if (!/-----BEGIN [A-Z0-9 ]*PRIVATE KEY/.test(text)) return;
  const remedy = flag === "--key" ? "pass the public key, such as cosign.pub" : "remove the key";
  throw new CommandFailure(
    `${flag}: ${path} contains a private key and was not sent; ${remedy}`,
    2,
  );
}
