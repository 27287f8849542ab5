// Checks docs/reference/bad-inputs.md against a running registry: every row is sent, and the page
// is compared with the responses. `npm test -- --rewrite bad-inputs` regenerates it.

import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { computeDigest, distributionErrors } from "@sampan/oci/model";
import { type BadInput, badInputs, blobBytes, repository } from "./testing/bad-inputs.ts";
import type { Answer } from "./testing/http-client.ts";
import { type PushedImage, type RegistryWorld, worldTest } from "./testing/registry-world.ts";

const page = fileURLToPath(new URL("../../../../../docs/reference/bad-inputs.md", import.meta.url));

worldTest("the bad-inputs page matches the responses", {}, async (world) => {
  const image = await world.pushImage(repository, "v1", "a");
  await world.pushBlob(repository, blobBytes);
  await world.expect(200, "GET", `/v2/${repository}/manifests/v1`);
  // The first pull opens the pull counter, which warns because it finds images from before its start.
  const linesBefore = world.lines.length;
  const sections: string[] = [];
  for (const { heading, inputs } of badInputs) {
    const rows: string[] = [];
    for (const input of inputs) rows.push(rowOf(input, await send(world, image, input)));
    sections.push([`## ${heading}`, "", ...tableHead, ...rows].join("\n"));
  }
  await world.expect(200, "GET", `/v2/${repository}/manifests/v1`);
  assert.deepEqual(world.lines.slice(linesBefore), [], "bad input must not log a warning");
  const text = [intro, ...sections, codes()].join("\n\n").concat("\n");
  if (process.env["SAMPAN_REWRITE"] === "1") await writeFile(page, text);
  const stored = await readFile(page, "utf8");
  assert.equal(stored, text, "out of date; regenerate it with: npm test -- --rewrite bad-inputs");
});

const intro = `# Responses to bad input

<!-- Generated from a running registry by: npm test -- --rewrite bad-inputs -->

This page lists how \`/v2/\` responds to invalid or unusual requests. A test sends each request and
compares the response with this page. An error has a JSON body,
\`{"errors":[{"code","message","detail"}]}\`; the tables show its code and message. A rejected request
stores nothing and does not affect other requests.

The test registry contains the image \`library/app:v1\` and a 10-byte blob. Each upload starts with
4 bytes.`;

const tableHead = [
  "| Method | Input | Status | Code | Message and headers |",
  "|---|---|---|---|---|",
];

async function send(world: RegistryWorld, image: PushedImage, input: BadInput): Promise<Answer> {
  const upload = input.path.startsWith("{") ? await begin(world) : "";
  const path = input.path
    .replace("{upload}", upload)
    .replace("{elsewhere}", upload.replace("library/app", "library/other"))
    .replace("{config}", computeDigest(image.config));
  return await world.send(input.method, path, input.asked);
}

async function begin(world: RegistryWorld): Promise<string> {
  const path = await world.begin(repository);
  await world.expect(202, "PATCH", path, { body: "0123" });
  return path;
}

const shownHeaders = ["allow", "content-range", "range", "link"] as const;

function rowOf({ what, method }: BadInput, answer: Answer): string {
  assert.ok(answer.status < 500, `${what}: ${answer.status}`);
  const { headers, status } = answer;
  const [error] = status < 400 || method === "HEAD" ? [] : errorsOf(answer);
  const code = error === undefined ? "" : `\`${error.code}\``;
  const words = error === undefined ? [] : [shortened(error.message)];
  for (const name of shownHeaders) {
    if (headers[name] !== undefined) words.push(`\`${titled(name)}: ${headers[name]}\``);
  }
  return `| ${method} | ${what} | ${status} | ${code} | ${words.join("; ")} |`;
}

interface WireEntry {
  readonly code: string;
  readonly message: string;
}

function errorsOf(answer: Answer): readonly WireEntry[] {
  return (JSON.parse(answer.body.toString()) as { errors: WireEntry[] }).errors;
}

/** Shortens digests, and escapes characters that would break the table cell. */
function shortened(message: string): string {
  return message
    .replace(/[<>]/g, "\\$&")
    .replace(/(sha\d+:[0-9a-f]{8})[0-9a-f]{20,}/g, "$1…")
    .replaceAll("|", "\\|");
}

function titled(name: string): string {
  return name.replace(/(^|-)[a-z]/g, (letter) => letter.toUpperCase());
}

/** Renders the table of all error codes, including those that bad input alone cannot cause. */
function codes(): string {
  const rows = Object.values(distributionErrors).map(
    ({ status, code, message }) => `| ${status} | \`${code}\` | ${message} |`,
  );
  return [
    "## All errors",
    "",
    "`429` and `503` include `Retry-After`, `405` includes `Allow`, and `401` has `WWW-Authenticate`.",
    "",
    "| Status | Code | Default message |",
    "|---|---|---|",
    ...rows,
  ].join("\n");
}
