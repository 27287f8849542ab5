// Validates a preheat request and turns it into the task that nodes run.

import { err, IoError, ok, type Result } from "@sampan/env";
import {
  isRegistryHost,
  parseDigest,
  parseReference,
  parseRepositoryName,
} from "@sampan/oci/model";
import { parsePlatform } from "@sampan/oci/remote";
import { parseFileRequest, redactUrl } from "../../files/file-request.ts";
import { signatureOf } from "../../files/signed-urls.ts";
import type { Waiter } from "../../files/waits.ts";
import { manifestAccept } from "../../preheat/run-task.ts";
import { granted, type TaskMessage } from "../../preheat/task.ts";
import type { Source } from "../../source/source.ts";
import { preheatLimits } from "../../wire/preheat-messages.ts";
import type { PreheatFile, PreheatImage, PreheatRequest } from "./preheat.ts";

const timeoutMsMax = 24 * 3_600_000;
const { itemsMax, nameBytesMax, textBytesMax } = preheatLimits;

/** Returns the job's subject, which has no credentials, or the reason why the request is invalid. */
export function checkRequest({
  content,
  scope,
  timeoutMs,
}: PreheatRequest): Result<string, string> {
  if (timeoutMs !== undefined && !(timeoutMs >= 1 && timeoutMs <= timeoutMsMax)) {
    return err("the timeout must be between 1 ms and 24 hours");
  }
  if (scope.type === "zone" && (scope.zone === "" || !fits([scope.zone]))) {
    return err(`the zone must have 1 to ${nameBytesMax} bytes`);
  }
  if (content.type === "image" && content.pull) {
    if (content.startup) return err("pull needs the whole image, so it excludes startup");
    if (scope.type === "supernode") return err("pull needs agents, so the scope must be all_peers");
    if (content.platforms.length > 0) return err("pull takes no platform; the runtime chooses it");
  }
  return content.type === "image" ? checkImage(content) : checkFile(content);
}

function checkImage(image: PreheatImage): Result<string, string> {
  const { credential, platforms, reference, registry, repository } = image;
  if (!fits([registry, repository])) return err("the image's name is too long");
  if (!isRegistryHost(registry)) return err("the registry is not HOST or HOST:PORT");
  if (!parseRepositoryName(repository).ok) return err("the repository name is invalid");
  if (!parseReference(reference).ok) return err("the tag or digest is invalid");
  if (!isCredential(credential)) {
    return err(`the Authorization header must be at most ${textBytesMax} ASCII characters`);
  }
  if (!fits(platforms) || platforms.some((name) => name !== "all" && !parsePlatform(name).ok)) {
    return err(`expected at most ${itemsMax} platforms such as linux/amd64, or all`);
  }
  return ok(`${registry}/${repository}${reference.includes(":") ? "@" : ":"}${reference}`);
}

function checkFile(file: PreheatFile): Result<string, string> {
  const parsed = parseFileRequest(file);
  if (!parsed.ok) return err(parsed.error.message);
  const isLong = [file.url, file.headers.flat().join("")].some((text) => {
    return Buffer.byteLength(text) > textBytesMax;
  });
  if (isLong || !fits(file.headers.map(([name]) => name)) || !fits(file.filteredQueryParams)) {
    return err(
      `the URL and the headers may each have ${textBytesMax} bytes, and there may be ` +
        `${itemsMax} headers and ${itemsMax} filtered query parameters`,
    );
  }
  return ok(redactUrl(file.url));
}

function fits(names: readonly string[]): boolean {
  return names.length <= itemsMax && names.every((name) => Buffer.byteLength(name) <= nameBytesMax);
}

function isCredential(text: string): boolean {
  return text.length <= textBytesMax && /^[\x20-\x7e]*$/.test(text);
}

/**
 * Resolves an image's tag once, so that all nodes load the same image. The returned function gives
 * the task with a current credential. Both throw an IoError.
 */
export async function prepareTask(
  { source, waiter }: { readonly source: Source; readonly waiter: Waiter },
  { job, content }: { readonly job: number; readonly content: PreheatRequest["content"] },
  signal: AbortSignal,
): Promise<() => Promise<TaskMessage>> {
  if (content.type === "file") {
    const { filteredQueryParams: named, url } = content;
    const signature = signatureOf(new URL(url)).params.slice(0, itemsMax);
    const filteredQueryParams = named.length > 0 ? named : signature;
    const headers = content.headers.map(([name, value]) => ({ name, value }));
    return async () => ({ type: "preheat-file", job, url, headers, filteredQueryParams });
  }
  const { platforms, reference, registry, repository } = content;
  const request = { ...content, head: true, accept: manifestAccept };
  const found = granted(
    await waiter.ask(() => source.manifest(request, signal), signal),
    `manifest ${reference}`,
  );
  const digest = parseDigest(found.digest);
  if (!digest.ok) throw new IoError("protocol", `${registry} returned no valid manifest digest`);
  const image = { job, registry, repository, digest: digest.value, platforms };
  // Nodes get no more access than they need: none for a public image, else a pull token.
  const anonymous = { ...request, reference: digest.value, credential: "" };
  const isPublic = content.credential === "" || (await source.manifest(anonymous, signal)).ok;
  let credential = isPublic ? "" : content.credential;
  return async () => {
    // Only a registry without a token service makes nodes receive the password.
    if (!isPublic) credential = (await source.pullCredential?.(content, signal)) ?? credential;
    if (!isCredential(credential)) {
      throw new IoError("protocol", `${registry} issued a token that is too long or not ASCII`);
    }
    if (content.startup) return { type: "preheat-startup", ...image, credential };
    if (!content.pull) return { type: "preheat-image", ...image, credential };
    const tag = reference.includes(":") ? "" : reference;
    return { type: "preheat-pull", ...image, credential, tag };
  };
}
