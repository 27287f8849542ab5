// The table of bad inputs. bad-inputs-page.test.ts sends each to a registry, and
// docs/reference/bad-inputs.md lists the responses.

import { computeDigest, manifestBytesMax } from "@sampan/oci/model";
import type { Asked } from "./http-client.ts";
import { absentDigest, manifestOf, ociIndex, ociManifest } from "./registry-world.ts";

export interface BadInput {
  /** The description on the page. */
  readonly what: string;
  readonly method: string;
  /** `{upload}` stands for an upload that holds 4 bytes. */
  readonly path: string;
  readonly asked?: Asked;
}

export interface BadInputs {
  readonly heading: string;
  readonly inputs: readonly BadInput[];
}

/** What the registry holds before each section: an image `v1` and a blob of ten bytes. */
export const repository = "library/app";
export const blobBytes = Buffer.from("0123456789");

const base = `/v2/${repository}`;
const blob = `${base}/blobs/${computeDigest(blobBytes)}`;
const uploads = `${base}/blobs/uploads/`;
const hex = "a".repeat(64);

function get(what: string, path: string, headers: Asked["headers"] = {}): BadInput {
  return { what, method: "GET", path, asked: { headers } };
}

const names: BadInputs = {
  heading: "Paths and names",
  inputs: [
    get("an unknown path", `${base}/nothing/x`),
    { what: "an unsupported method", method: "PATCH", path: `${base}/manifests/v1` },
    get("`..` in a name", "/v2/library/../../etc/tags/list"),
    get("`..` in a name, escaped", "/v2/library/%2e%2e/tags/list"),
    get("capital letters in a name", "/v2/Library/App/tags/list"),
    get("an empty component in a name", "/v2/library//app/tags/list"),
    get("a name of more than 255 characters", `/v2/library/${"x".repeat(256)}/tags/list`),
    get("invalid percent-encoding", "/v2/library/a%zz/tags/list"),
    get("a NUL in a name", "/v2/library/app%00/tags/list"),
    get("an unknown repository", "/v2/library/none/tags/list"),
    {
      what: "a push to an unknown project",
      method: "POST",
      path: "/v2/none/app/blobs/uploads/",
    },
    { what: "a push to a name without a project", method: "POST", path: "/v2/app/blobs/uploads/" },
  ],
};

const blobs: BadInputs = {
  heading: "Blobs and ranges",
  inputs: [
    get("a malformed digest", `${base}/blobs/sha256:ab`),
    get("a digest in capital letters", `${base}/blobs/sha256:${"A".repeat(64)}`),
    get("a digest with an unsupported algorithm", `${base}/blobs/sha384:${hex}`),
    get("an unknown blob", `${base}/blobs/${absentDigest}`),
    { what: "an unknown blob", method: "HEAD", path: `${base}/blobs/${absentDigest}` },
    get("a range that starts past the end", blob, { range: "bytes=10-" }),
    get("a reversed range", blob, { range: "bytes=5-2" }),
    get("a suffix range of 0 bytes", blob, { range: "bytes=-0" }),
    get("a range that ends past the end", blob, { range: "bytes=8-100" }),
    get("several ranges", blob, { range: "bytes=0-1,3-4" }),
    get("1,000 overlapping ranges (returns each byte once)", blob, {
      range: `bytes=${"0-,".repeat(999)}0-`,
    }),
    get("1,025 ranges", blob, { range: `bytes=${"0-,".repeat(1_024)}0-` }),
    get("an unknown range unit (returns the whole blob)", blob, { range: "lines=0-1" }),
    get("a malformed range (returns the whole blob)", blob, { range: "bytes=a-b" }),
    get("`If-Range` does not match (returns the whole blob)", blob, {
      range: "bytes=0-1",
      "if-range": `"${absentDigest}"`,
    }),
    {
      what: "a range (ignored except with GET)",
      method: "HEAD",
      path: blob,
      asked: { headers: { range: "bytes=0-1" } },
    },
    {
      what: "an unknown blob",
      method: "DELETE",
      path: `${base}/blobs/${absentDigest}`,
    },
    {
      what: "a blob that a manifest references",
      method: "DELETE",
      path: `${base}/blobs/{config}`,
    },
  ],
};

function chunk(what: string, range: string, body = "xxxx"): BadInput {
  const asked = { body, headers: { "content-range": range } };
  return { what, method: "PATCH", path: "{upload}", asked };
}

const chunks: BadInputs = {
  heading: "Uploads and chunks",
  inputs: [
    chunk("a chunk that leaves a gap", "8-11"),
    chunk("a chunk that overlaps the stored data", "2-5"),
    chunk("a repeated chunk", "0-3"),
    chunk("a reversed range", "7-4"),
    chunk("a malformed range", "four-seven"),
    chunk("a range longer than its body", "4-99"),
    chunk("a range shorter than its body", "4-5"),
    chunk("a range with an oversized number", "4-99999999999999999999"),
    {
      what: "a chunked body longer than its range",
      method: "PATCH",
      path: "{upload}",
      asked: { parts: [Buffer.from("xxxx")], headers: { "content-range": "4-5" } },
    },
    {
      what: "an unknown upload ID",
      method: "PATCH",
      path: `${uploads}x`,
      asked: { body: "x" },
    },
    {
      what: "an upload of another repository",
      method: "GET",
      path: "{elsewhere}",
    },
    { what: "completion without a digest", method: "PUT", path: "{upload}" },
    {
      what: "completion with a malformed digest",
      method: "PUT",
      path: "{upload}?digest=sha256:ab",
    },
    {
      what: "completion with an out-of-order chunk",
      method: "PUT",
      path: `{upload}?digest=${absentDigest}`,
      asked: { body: "x", headers: { "content-range": "9-9" } },
    },
    {
      what: "completion with the wrong digest (deletes the upload)",
      method: "PUT",
      path: `{upload}?digest=${absentDigest}`,
    },
    {
      what: "a single-request upload with the wrong digest",
      method: "POST",
      path: `${uploads}?digest=${absentDigest}`,
      asked: { body: "x" },
    },
    {
      what: "a mount of an unknown blob (starts an upload)",
      method: "POST",
      path: `${uploads}?mount=${absentDigest}&from=library/other`,
    },
    {
      what: "a mount with a malformed digest (starts an upload)",
      method: "POST",
      path: `${uploads}?mount=x`,
    },
    {
      what: "an unsupported `digest-algorithm`",
      method: "POST",
      path: `${uploads}?digest-algorithm=md5`,
    },
  ],
};

function put(what: string, body: string | Buffer, path = `${base}/manifests/v2`): BadInput {
  const type = body.toString().includes(ociIndex) ? ociIndex : ociManifest;
  return { what, method: "PUT", path, asked: { body, headers: { "content-type": type } } };
}

const missing = Buffer.from("missing");
const image = JSON.parse(manifestOf(missing, []).toString());
const json = (fields: object) => JSON.stringify({ ...image, ...fields });

const manifests: BadInputs = {
  heading: "Manifests",
  inputs: [
    get("an unknown tag", `${base}/manifests/none`),
    get("an invalid tag", `${base}/manifests/.x`),
    get("a malformed digest", `${base}/manifests/sha256:ab`),
    put("invalid JSON", "{"),
    put("JSON that is not an object", "[]"),
    put("schema 1", '{"schemaVersion":1}'),
    put("a missing config blob", json({})),
    put("`layers` is not an array", json({ layers: {} })),
    put("a size that is not an integer", json({ config: { ...image.config, size: 1.5 } })),
    put("a descriptor with a malformed digest", json({ config: { ...image.config, digest: "x" } })),
    put("both image and index fields", json({ manifests: [] })),
    put("both `Config` and `config`, which Go parsers treat as one field", json({ Config: {} })),
    put(
      "a missing child manifest (a sparse index)",
      JSON.stringify({
        schemaVersion: 2,
        mediaType: ociIndex,
        manifests: [{ mediaType: ociManifest, digest: absentDigest, size: 7 }],
      }),
    ),
    put("JSON nested 1,000 levels deep", `{"a":${"[".repeat(1_000)}${"]".repeat(1_000)}}`),
    put("more than 4 MiB", Buffer.alloc(manifestBytesMax + 1, 32)),
    {
      what: "a media type that is not a manifest type",
      method: "PUT",
      path: `${base}/manifests/v2`,
      asked: { body: json({}), headers: { "content-type": "text/plain" } },
    },
    put("a digest that does not match the body", json({}), `${base}/manifests/${absentDigest}`),
    put("an invalid tag", json({}), `${base}/manifests/.x`),
    put("an invalid tag in the query", json({}), `${base}/manifests/${absentDigest}?tag=ok&tag=.x`),
    put(
      "65 tags in the query",
      json({}),
      `${base}/manifests/${absentDigest}?${"tag=a&".repeat(65)}`,
    ),
    { what: "an unknown tag", method: "DELETE", path: `${base}/manifests/none` },
    {
      what: "an unknown manifest",
      method: "DELETE",
      path: `${base}/manifests/${absentDigest}`,
    },
  ],
};

const lists: BadInputs = {
  heading: "Lists",
  inputs: [
    get("`n` is not a number", `${base}/tags/list?n=many`),
    get("`n` is negative", `${base}/tags/list?n=-1`),
    get("`n` is 0 (returns an empty list)", `${base}/tags/list?n=0`),
    get("`n` is above 10,000 (returns at most 10,000)", `${base}/tags/list?n=999999`),
    get(
      "`last` is not a valid tag (returns the tags that sort after it)",
      `${base}/tags/list?last=%00`,
    ),
    get("`last` is longer than 1,024 characters", `${base}/tags/list?last=${"x".repeat(2_000)}`),
    get("referrers of a malformed digest", `${base}/referrers/x`),
    get(
      "referrers of an unknown manifest (returns an empty index)",
      `${base}/referrers/${absentDigest}`,
    ),
  ],
};

export const badInputs: readonly BadInputs[] = [names, blobs, chunks, manifests, lists];
