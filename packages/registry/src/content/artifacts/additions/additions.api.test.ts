// The additions and accessories of an artifact.

import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { mediaTypes } from "@sampan/oci/model";
import {
  buildModel,
  content,
  descriptorOf,
  sampleCard,
  sampleLicense,
  tarArchive,
  testModelFormats,
} from "@sampan/oci/testing";
import { pack } from "tar-stream";
import { check, codeOf } from "../../../access/api/testing/api-world.ts";
import { pushContent, pushJson, pushModel } from "../../../access/api/testing/content.ts";
import { modelFilePaths, modelTextBytesMax } from "../../../base/schema/index.ts";

const artifacts = "/api/v2.0/projects/library/repositories/app/artifacts";

const history = [{ created_by: "COPY app /" }, { created_by: "CMD app", empty_layer: true }];
const image = { mediaType: mediaTypes.ociConfig, bytes: JSON.stringify({ history }) };

check("an image has a build history, and no vulnerabilities before a scan", async (api) => {
  await pushContent(api, { config: image }, ["v1"]);
  const get = (addition: string) => api.call(`GET ${artifacts}/v1/additions/${addition}`);
  assert.deepEqual((await get("build_history")).json, history);
  assert.deepEqual((await get("vulnerabilities")).json, {});
  assert.equal(codeOf(await get("values.yaml")), "400 BAD_REQUEST");
  const none = await api.call(`GET ${artifacts}/v2/additions/build_history`);
  assert.equal(codeOf(none), "404 NOT_FOUND");
});

const dependencies = [{ name: "redis", version: "1.x", repository: "https://example.com" }];
const chart = {
  mediaType: "application/vnd.cncf.helm.config.v1+json",
  bytes: JSON.stringify({ name: "app", version: "1.0.0", dependencies }),
};
const chartLayer = "application/vnd.cncf.helm.chart.content.v1.tar+gzip";

async function chartOf(files: Readonly<Record<string, string>>): Promise<Uint8Array> {
  const archive = pack();
  for (const [name, text] of Object.entries(files)) archive.entry({ name }, text);
  archive.finalize();
  return gzipSync(await buffer(archive));
}

check("a Helm chart has values, a readme and dependencies", async (api) => {
  const files = {
    "app/charts/redis/README.md": "another's",
    "app/README.md": "# App",
    "app/values.yaml": "replicas: 2",
  };
  const layers = [{ mediaType: chartLayer, bytes: await chartOf(files) }];
  await pushContent(api, { config: chart, layers }, ["1.0.0"]);
  const get = (addition: string) => api.call(`GET ${artifacts}/1.0.0/additions/${addition}`);
  const readme = await get("readme.md");
  assert.equal(readme.text, "# App");
  assert.equal(readme.headers.get("content-type"), "text/markdown; charset=utf-8");
  assert.equal((await get("VALUES.YAML")).text, "replicas: 2");
  assert.deepEqual((await get("dependencies")).json, dependencies);
  const { json } = await api.call(`GET ${artifacts}/1.0.0`);
  assert.deepEqual([json.type, json.extra_attrs.version], ["CHART", "1.0.0"]);
  assert.equal(Object.keys(json.addition_links).length, 3);
});

check("a file that a chart does not have is empty", async (api) => {
  const layers = [
    { mediaType: chartLayer, bytes: await chartOf({ "app/Chart.yaml": "name: app" }) },
  ];
  await pushContent(api, { config: chart, layers }, ["v1"]);
  for (const file of ["readme.md", "values.yaml"]) {
    const { status, text } = await api.call(`GET ${artifacts}/v1/additions/${file}`);
    assert.deepEqual([status, text], [200, ""]);
  }
});

check("a chart that is none, or made to burst, has nothing to read", async (api) => {
  const bombs = [
    Buffer.from("no archive"),
    gzipSync("no tar"),
    gzipSync(Buffer.alloc(40 * 1024 * 1024)),
  ];
  for (const [index, bytes] of bombs.entries()) {
    const layers = [{ mediaType: chartLayer, bytes }];
    await pushContent(api, { config: chart, layers }, [`v${index}`]);
    const answer = await api.call(`GET ${artifacts}/v${index}/additions/readme.md`);
    assert.equal(codeOf(answer), "404 NOT_FOUND");
  }
});

check("models of each format have Harbor's type and additions", async (api) => {
  await pushContent(api, { config: { ...image, mediaType: mediaTypes.dockerConfig } }, ["image"]);
  for (const format of testModelFormats) await pushModel(api, buildModel(format), [format]);
  const get = (path: string) => api.call(`GET ${artifacts}${path}`);
  const stated = {
    modelpack: {
      name: "tiny",
      family: "llama3",
      architecture: "transformer",
      parameter_size: "8b",
      precision: "bf16",
      file_format: "safetensors",
      licenses: ["Apache-2.0"],
    },
    docker: {
      architecture: "llama",
      parameter_size: "8.03 B",
      quantization: "Q4_K_M",
      file_format: "gguf",
      context_size: 4096,
    },
    ollama: {
      family: "llama",
      parameter_size: "8.0B",
      quantization: "Q4_K_M",
      file_format: "gguf",
      options: { stop: '["<|end|>"]', temperature: "0.6" },
    },
  };
  const paths = {
    modelpack: ["weights/model.safetensors", "LICENSE", "README.md"],
    docker: ["LICENSE", "README.md", "model.gguf"],
    ollama: ["LICENSE", "model.gguf", "params", "template"],
  };
  for (const format of testModelFormats) {
    const { json } = await get(`/${format}`);
    const hasCard = format !== "ollama";
    assert.equal(json.type, "CNAI");
    assert.match(json.icon, /^sha256:1e1e5c5f/);
    assert.deepEqual(Object.keys(json.addition_links), ["readme.md", "license", "files"]);
    assert.deepEqual(json.model, {
      format,
      has_card: hasCard,
      has_license: true,
      ...stated[format],
    });
    assert.deepEqual(json.extra_attrs, JSON.parse(String(buildModel(format).config.bytes)));
    const card = await get(`/${format}/additions/README.MD`);
    assert.equal(hasCard ? card.text : codeOf(card), hasCard ? sampleCard : "404 NOT_FOUND");
    assert.equal((await get(`/${format}/additions/license`)).text, sampleLicense);
    const files = modelFilePaths((await get(`/${format}/additions/files`)).json);
    assert.deepEqual(
      files.map(({ path }) => path),
      paths[format],
    );
    assert.equal(codeOf(await get(`/${format}/additions/build_history`)), "400 BAD_REQUEST");
  }
  const tagsOf = async (query: string) =>
    (await get(query)).json.map(({ tags }: { tags: { name: string }[] }) => tags[0]?.name).sort();
  assert.deepEqual(await tagsOf("?q=type%3DCNAI"), ["docker", "modelpack", "ollama"]);
  assert.deepEqual(await tagsOf("?q=type%3DIMAGE"), ["image"]);
  assert.deepEqual(await tagsOf("?sort=-type&page_size=1"), ["image"]);

  const manifests = [descriptorOf(buildModel("modelpack").manifest)];
  const artifactType = "application/vnd.cncf.model.manifest.v1+json";
  await pushJson(api, mediaTypes.ociIndex, { artifactType, manifests }, ["index"]);
  const { json } = await get("/index");
  assert.deepEqual([json.type, json.addition_links, json.model], ["CNAI", undefined, undefined]);
});

check("a card is unpacked within its limit, and weights are never one", async (api) => {
  const tar = (path: string, bytes: Buffer) =>
    Buffer.from(tarArchive([{ type: "file", path, bytes }]));
  const card = tar("README.md", Buffer.from(sampleCard));
  // A frame with a window of 2 MiB and one uncompressed block.
  const zstd = Buffer.concat([Buffer.from("28b52ffd0058000000", "hex"), card]);
  zstd.writeUIntLE(card.length * 8 + 1, 6, 3);
  const tooLarge = /^413 .*card: it is larger than 4 MiB/;
  const cases: [string, Buffer, RegExp][] = [
    ["cncf.model.doc.v1.tar", card, /^200 # Tiny/],
    ["cnai.model.doc.v1.tar+gzip", gzipSync(card), /^200 # Tiny/],
    ["cncf.model.doc.v1.tar+zstd", zstd, /^200 # Tiny/],
    ["cncf.model.doc.v1.raw", Buffer.from(`\uFEFF${sampleCard}`, "utf16le"), /^200 # Tiny/],
    ["cncf.model.doc.v1.raw", Buffer.alloc(modelTextBytesMax + 1), tooLarge],
    ["cncf.model.doc.v1.tar+gzip", gzipSync(Buffer.alloc(2 * modelTextBytesMax)), tooLarge],
    ["cncf.model.doc.v1.tar+gzip", gzipSync(card).subarray(0, 30), /^400 .*cannot be decompressed/],
    ["cncf.model.doc.v1.tar", card.subarray(0, 520), /^400 .*not a valid tar archive/],
    ["cncf.model.doc.v1.tar", tar("other", card), /^400 .*does not contain README.md/],
    ["cncf.model.weight.v1.raw", card, /^404 .*the model has no card/],
  ];
  for (const [type, bytes, expected] of cases) {
    const layer = content(`application/vnd.${type}`, bytes);
    const annotations = { [`org.${type.slice(0, 4)}.model.filepath`]: "README.md" };
    const fields = { layers: [{ ...descriptorOf(layer), annotations }] };
    await pushModel(api, { ...buildModel("modelpack", { fields }), layers: [layer] }, ["v1"]);
    const { status, text } = await api.call(`GET ${artifacts}/v1/additions/readme.md`);
    assert.match(`${status} ${text}`, expected, type);
  }
});

check("licences with longer names are joined", async (api) => {
  const layers = ["LICENSE-CODE", "MODEL_LICENSE.txt", "license_check.py"].map((path) => ({
    ...content("application/vnd.cncf.model.doc.v1.raw", Buffer.from(path)),
    annotations: { "org.cncf.model.filepath": path },
  }));
  const listed = layers.map((layer) => ({
    ...descriptorOf(layer),
    annotations: layer.annotations,
  }));
  await pushModel(api, { ...buildModel("modelpack", { fields: { layers: listed } }), layers }, [
    "v1",
  ]);
  const { text } = await api.call(`GET ${artifacts}/v1/additions/license`);
  assert.equal(text, "LICENSE-CODE\n\nMODEL_LICENSE.txt");
});

check("a model's odd config and paths do no harm", async (api) => {
  const model = buildModel("modelpack");
  const odd = { descriptor: { name: "n".repeat(9_000), licenses: "MIT" }, config: [] };
  const config = content(model.config.mediaType, Buffer.from(JSON.stringify(odd)));
  const deep = `${"d/".repeat(20_000)}f`;
  const layers = ["a", "/a/b", "./a", "empty/", "", deep].map((path) => ({
    ...descriptorOf(config),
    annotations: { "org.cncf.model.filepath": path },
  }));
  const fields = { config: descriptorOf(config), layers };
  await pushModel(api, { ...buildModel("modelpack", { fields }), config }, ["v1"]);
  const { name, ...others } = (await api.call(`GET ${artifacts}/v1`)).json.model;
  assert.deepEqual(
    [name.length, others],
    [500, { format: "modelpack", has_card: false, has_license: false }],
  );
  const { json } = await api.call(`GET ${artifacts}/v1/additions/files`);
  const file = { type: "file", size: config.bytes.length };
  assert.deepEqual(json[0], { name: "a", type: "directory", children: [{ name: "b", ...file }] });
  assert.deepEqual(
    modelFilePaths(json).map(({ path }) => path),
    ["a/b", deep, "empty/", "a"],
  );
});

check("a tree of files has a limited number of directories, and every file", async (api) => {
  const model = buildModel("modelpack");
  const paths = Array.from({ length: 400 }, (_, index) => `${index}/${"d/".repeat(29)}f`);
  const layers = paths.map((path) => ({
    ...descriptorOf(model.config),
    annotations: { "org.cncf.model.filepath": path },
  }));
  await pushModel(api, buildModel("modelpack", { fields: { layers } }), ["v1"]);
  const { json, text } = await api.call(`GET ${artifacts}/v1/additions/files`);
  assert.equal(text.match(/"directory"/g)?.length, 10_000);
  assert.deepEqual(
    modelFilePaths(json)
      .map(({ path }) => path)
      .sort(),
    paths.sort(),
  );
});

check("an SBOM's foreign layer exposes no blob", async (api) => {
  const foreign = "application/vnd.oci.image.layer.nondistributable.v1.tar";
  const more = { artifactType: "application/vnd.cyclonedx+json" };
  for (const [mediaType, status] of [
    [more.artifactType, 200],
    [foreign, 404],
  ] as const) {
    await pushContent(api, { config: image, layers: [{ mediaType, bytes: "{ }" }], more }, ["v1"]);
    assert.equal((await api.call(`GET ${artifacts}/v1/additions/sbom`)).status, status);
  }
});

check("accessories are listed page by page", async (api) => {
  const subject = await pushContent(api, { config: image }, ["v1"]);
  for (const artifactType of ["application/vnd.cncf.notary.signature", "text/a", "text/b"]) {
    await pushContent(api, { config: image, more: { subject, artifactType } });
  }
  const page = await api.call(`GET ${artifacts}/v1/accessories?page_size=2`);
  assert.deepEqual([page.json.length, page.headers.get("x-total-count")], [2, "3"]);
  const some = await api.call(`GET ${artifacts}/v1/accessories?q=type=signature.notation`);
  assert.deepEqual([some.json.length, some.json[0].subject_artifact_digest], [1, subject.digest]);
});
