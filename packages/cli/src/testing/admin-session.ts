// Starts a server, pushes images to it and checks the results of admin commands.

import { equal, match, ok } from "node:assert/strict";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { setTimeout } from "node:timers/promises";
import { buildImage, buildLayer, type TestModel } from "@sampan/oci/testing";
import { createDirectory, password, run, up } from "./running-server.ts";
import type { TestTerminalOptions } from "./terminal.ts";

/** `sampan WORDS`, run as the administrator by default. */
export type Sampan = (
  line: string,
  expected?: RegExp,
  options?: TestTerminalOptions & { readonly code?: number },
) => Promise<string>;

/** `settings` are more variables for the server. */
export async function startAdminSession(
  context: TestContext,
  settings: Readonly<Record<string, string>> = {},
): Promise<{ sampan: Sampan; url: string }> {
  const data = join(await createDirectory(context), "data");
  const running = await up(context, data, { SAMPAN_ADMIN_PASSWORD: password, ...settings });
  // With an external URL, the server prints that in place of its address.
  const url = "SAMPAN_LISTEN" in settings ? `http://${settings["SAMPAN_LISTEN"]}` : running.url;
  const sampan: Sampan = async (line, expected = /^/, { code = 0, ...options } = {}) => {
    const environment = { SAMPAN_URL: url, SAMPAN_PASSWORD: password, ...options.environment };
    const ran = await run(line.split(" "), { ...options, environment });
    equal(ran.code, code, `${line}: ${ran.err}`);
    match(code === 0 ? ran.out : ran.err, expected, line);
    return ran.out;
  };
  return { sampan, url };
}

/** Repeats the command until its output matches, because events reach the audit log in the background. */
export async function waitForOutput(sampan: Sampan, line: string, expected: RegExp): Promise<void> {
  for (let tries = 1; ; tries += 1) {
    const output = await sampan(line);
    if (expected.test(output)) return;
    ok(tries < 600, `${line}: no match for ${expected} in:\n${output}`);
    await setTimeout(50);
  }
}

const authorization = `Basic ${Buffer.from(`admin:${password}`).toString("base64")}`;

export async function pushImage(url: string, repository: string, tag: string): Promise<void> {
  const layer = buildLayer([{ type: "file", path: tag, bytes: Buffer.from(tag) }]);
  await pushContent(url, `${repository}:${tag}`, buildImage([layer]));
}

/** `name` is `REPOSITORY:TAG`. */
export async function pushContent(url: string, name: string, image: TestModel): Promise<void> {
  const [repository, tag] = name.split(":");
  const put = async (path: string, type: string, body: Uint8Array) => {
    const headers = { authorization, "content-type": type };
    const { status } = await fetch(new URL(path, url), { method: "PUT", headers, body });
    equal(status, 201, path);
  };
  for (const { digest, bytes } of [image.config, ...image.layers]) {
    const opened = await fetch(`${url}/v2/${repository}/blobs/uploads/`, {
      method: "POST",
      headers: { authorization },
    });
    const place = new URL(opened.headers.get("location") ?? "", url);
    place.searchParams.set("digest", digest);
    await put(place.href, "application/octet-stream", bytes);
  }
  const { bytes, mediaType } = image.manifest;
  await put(`/v2/${repository}/manifests/${tag}`, mediaType, bytes);
}
