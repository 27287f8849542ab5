// The accessories and layers of an artifact, and Harbor's additions: an image's build history, a Helm
// chart's values, README and dependencies, an SBOM's document, and a model's card, licence and files.

import type { Reader } from "@sampan/kv/txn";
import { type Descriptor, isForeignLayer, type Manifest } from "@sampan/oci/model";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  comparatorOf,
  failed,
  type ListReply,
  matches,
  type PageQuery,
  pagedReply,
  pageOf,
  pageQuery,
  parseFilter,
  read,
  reply,
  route,
} from "../../../access/index.ts";
import {
  type ApiAccessory,
  type ApiLayer,
  accessorySchema,
  arrayOf,
  layerSchema,
} from "../../../base/index.ts";
import { sbomBytesMax } from "../../assessments/sbom-types.core.ts";
import type { ListedManifest } from "../../manifests/manifests.ts";
import { readModelFormats } from "../../manifests/model-formats.ts";
import { accessoriesOf } from "../accessories/accessories.store.ts";
import { apiAccessory } from "../accessories/accessory.api.ts";
import { additionsOf } from "../artifact.api.ts";
import type { ArtifactContent } from "../artifact-content.store.ts";
import type { ModelReader } from "../models/model-additions.api.ts";
import type { ArtifactParams } from "../path-params.api.ts";
import { artifactAt, artifactParams, artifactPath } from "../path-params.api.ts";
import type { ChartReader } from "./chart.api.ts";
import { parseConfig } from "./config-json.api.ts";

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: pageQuery,
} as const;

const additionParams = {
  type: "object",
  required: [...artifactParams.required, "addition"],
  properties: { ...artifactParams.properties, addition: { type: "string", maxLength: 64 } },
} as const;

export interface AdditionDeps {
  readonly artifactContent: ArtifactContent;
  readonly charts: ChartReader;
  readonly models: ModelReader;
}

export const additionRoutes = [
  route({
    operation: "listAccessories",
    method: "GET",
    path: `${artifactPath}/accessories`,
    access: { project: "accessory:list" },
    schema: {
      params: artifactParams,
      query: listQuery,
      reply: arrayOf(accessorySchema),
    },
    handle: listAccessories,
  }),
  route({
    operation: "sampanListLayers",
    method: "GET",
    path: `${artifactPath}/layers`,
    access: { project: "artifact-addition:read" },
    schema: { params: artifactParams, reply: arrayOf(layerSchema) },
    /** The size limit of a manifest bounds the list. An index has no layers. */
    handle: async (context, request, { artifactContent }: AdditionDeps) =>
      read(context, async (reader) => {
        const source = await artifactAt(reader, request);
        if (!source.ok) return source.error;
        const layers = await artifactContent.manifest(reader, source.value, (manifest) =>
          manifest.type === "index" ? [] : manifest.layers.map(apiLayer),
        );
        if (layers !== null) return reply(200, layers);
        return failed("not-found", "cannot read the layers: the manifest is missing or damaged");
      }),
  }),
  route({
    operation: "getAddition",
    method: "GET",
    path: `${artifactPath}/additions/:addition`,
    access: { project: "artifact-addition:read" },
    // The response is text or JSON, depending on the addition.
    schema: { params: additionParams, reply: {} },
    handle: async (context, request, { artifactContent, charts, models }: AdditionDeps) =>
      read(context, async (reader) => {
        const source = await artifactAt(reader, request);
        if (!source.ok) return source.error;
        const [format = null] = await readModelFormats(reader, [source.value]);
        const addition = request.params.addition.toLowerCase();
        if (!additionsOf(source.value, format).includes(addition)) {
          return failed("bad-request", `the artifact has no addition ${addition}`);
        }
        if (format !== null) return models.addition(reader, { ...source.value, format }, addition);
        if (addition === "sbom")
          return sbomAddition(reader, artifactContent, source.value, request);
        const blob = await artifactContent.manifest(reader, source.value, (it) =>
          blobOf(it, addition),
        );
        if (blob !== null && blob.size > additionBytesMax) {
          return failed("bad-request", `the artifact is too large to read its ${addition}`);
        }
        const content = blob === null ? null : await artifactContent.blob(reader, blob);
        const found = content === null ? null : await additionIn(charts, content, addition);
        return (
          found ?? failed("not-found", `cannot read ${addition}: the content is missing or damaged`)
        );
      }),
  }),
];

const sortFields = {
  creation_time: (accessory: ApiAccessory) => accessory.creation_time,
  size: (accessory: ApiAccessory) => accessory.size,
  type: (accessory: ApiAccessory) => accessory.type,
};

async function listAccessories(
  context: Context,
  request: ApiRequest<ArtifactParams, PageQuery>,
): Promise<ListReply<ApiAccessory>> {
  const { url, query } = request;
  const filter = parseFilter(query.q, ["type", "digest"]);
  if (!filter.ok) return failed("bad-request", filter.error);
  const order = comparatorOf(query.sort, sortFields, "creation_time");
  return read(context, async (reader) => {
    const source = await artifactAt(reader, request);
    if (!source.ok) return source.error;
    const { repository } = source.value;
    const [all = []] = await accessoriesOf(reader, repository, [source.value.digest]);
    const shown = all.map((accessory) => apiAccessory(repository, accessory));
    const found = shown.filter(({ type, digest }) => matches(filter.value, { type, digest }));
    return pagedReply(url, query, {
      total: found.length,
      body: pageOf(found.sort(order), query),
    });
  });
}

function apiLayer({ digest, mediaType, size, annotations }: Descriptor): ApiLayer {
  const title = annotations["org.opencontainers.image.title"];
  return { digest, media_type: mediaType, size, ...(title === undefined ? {} : { title }) };
}

/** The size limit of a config or a packed chart. */
const additionBytesMax = 4 * 1024 * 1024;

const chartLayer = "application/vnd.cncf.helm.chart.content.v1.tar+gzip";
const chartFiles: Readonly<Record<string, string>> = {
  "values.yaml": "text/plain",
  "readme.md": "text/markdown",
};

/** The blob that holds the addition: the chart itself, or the config. */
function blobOf(manifest: Manifest, addition: string): Pick<Descriptor, "digest" | "size"> | null {
  if (manifest.type === "index") return null;
  const blob = Object.hasOwn(chartFiles, addition)
    ? manifest.layers.find(({ mediaType }) => mediaType === chartLayer)
    : manifest.config;
  return blob === undefined ? null : { digest: blob.digest, size: blob.size };
}

async function additionIn(
  charts: ChartReader,
  content: Uint8Array,
  addition: string,
): Promise<ApiReply<Buffer> | null> {
  const type = chartFiles[addition];
  if (type === undefined) {
    const config = parseConfig(content) ?? {};
    const list = config[addition === "dependencies" ? "dependencies" : "history"];
    return reply(200, Buffer.from(JSON.stringify(Array.isArray(list) ? list : [])));
  }
  const file = await charts.file(content, addition);
  if (file === null) return null;
  if (!Buffer.isBuffer(file)) {
    return failed("not-found", `cannot read ${addition}: the chart has over ${file.limit}`);
  }
  const headers = { "Content-Type": `${type}; charset=utf-8` };
  return { status: 200, headers, body: file };
}

/** Returns the document of an SBOM accessory, which is its only layer. */
export async function sbomAddition(
  reader: Reader,
  content: ArtifactContent,
  accessory: ListedManifest,
  request: Pick<ApiRequest, "reserve">,
): Promise<ApiReply<Buffer>> {
  const layer = await content.manifest(reader, accessory, (manifest) =>
    manifest.type === "image" && manifest.layers.length === 1 ? (manifest.layers[0] ?? null) : null,
  );
  if (layer !== null && layer.size > sbomBytesMax) {
    const message = `the SBOM exceeds ${sbomBytesMax} bytes; pull ${accessory.digest} instead`;
    return failed("bad-request", message);
  }
  request.reserve(layer?.size ?? 0);
  // A push may name any digest as a foreign layer, also that of another project's blob.
  const isOwn = layer !== null && !isForeignLayer(layer.mediaType);
  const bytes = isOwn ? await content.blob(reader, layer) : null;
  if (bytes !== null) return reply(200, Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
  return failed("not-found", "cannot read the SBOM: the content is missing or damaged");
}
