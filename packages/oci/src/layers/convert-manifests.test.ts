import assert from "node:assert/strict";
import test from "node:test";
import { computeDigest, type Digest, mediaTypes, parseManifest } from "../model/index.ts";
import { type ImageLayer, type LayerConversion, tocDigestAnnotation } from "./conversion.ts";
import { isConvertible, planImage, rewriteImage, rewriteIndex } from "./convert-manifests.ts";
import type { Directories } from "./directories.ts";

const digestOf = (text: string): Digest => computeDigest(Buffer.from(text));
const parse = (bytes: Uint8Array | undefined) => JSON.parse(Buffer.from(bytes ?? []).toString());
const encode = (value: object): Buffer => Buffer.from(JSON.stringify(value));

function descriptor(
  name: string,
  mediaType: string = mediaTypes.ociLayerGzip,
  fields: object = {},
) {
  return { mediaType, digest: digestOf(name), size: 1, ...fields };
}

const diffIdOf = ({ digest }: { digest: Digest }): Digest => digestOf(`diff ${digest}`);

function imageOf(layers: readonly { digest: Digest }[], fields: object = {}) {
  const diffIds = JSON.stringify(layers.map(diffIdOf), null, 1);
  const config = Buffer.from(`{"big": 9007199254740993, "rootfs": {"diff_ids" : ${diffIds}}}`);
  const bytes = encode({
    schemaVersion: 2,
    config: descriptor("config", mediaTypes.ociConfig, { data: "e30=" }),
    layers,
    ...fields,
  });
  const manifest = parseManifest(bytes, null);
  assert(manifest.ok && manifest.value.type === "image");
  return { bytes, config, manifest: manifest.value };
}

function converted(layer: ImageLayer, directories: Partial<Directories> = {}): LayerConversion {
  const [digest, diffId] = [digestOf(`new ${layer.digest}`), digestOf(`new ${layer.diffId}`)];
  const toc = { tocDigest: digest, annotations: { [tocDigestAnnotation]: digest } };
  const listed = { implied: [], special: [], ...directories };
  return { type: "converted", digest, diffId, size: 2, ...toc, directories: listed };
}

test("only the plain tar layers of a Linux container image are converted, each once", () => {
  const others = [
    descriptor("foreign", "application/vnd.docker.image.rootfs.foreign.diff.tar.gzip"),
    descriptor("encrypted", `${mediaTypes.ociLayerGzip}+encrypted`),
    descriptor("elsewhere", undefined, { urls: ["https://example.com/a"] }),
  ];
  const plain = descriptor("a", mediaTypes.ociLayerZstd);
  const { manifest, config } = imageOf([plain, ...others, plain]);
  assert.ok(isConvertible(manifest));
  const layers = [{ digest: plain.digest, size: 1, diffId: diffIdOf(plain) }];
  assert.deepEqual(planImage(manifest, config), { ok: true, value: layers });
  for (const image of [
    imageOf(others),
    imageOf([]),
    imageOf([plain, descriptor("a", "application/vnd.in-toto+json")]),
    imageOf([plain], { artifactType: "application/vnd.example" }),
    imageOf([plain], { config: descriptor("config", mediaTypes.ociEmpty) }),
  ]) {
    assert.equal(isConvertible(image.manifest), false);
  }
  const rootfs = { diff_ids: [diffIdOf(plain)] };
  for (const [text, cause] of [
    [JSON.stringify({ os: "windows", rootfs }), /not an image for Linux/],
    [JSON.stringify({ rootfs: { diff_ids: [] } }), /one diff ID for each layer/],
    [JSON.stringify({ rootfs: { diff_ids: ["a"] } }), /one diff ID for each layer/],
    [JSON.stringify({ other: rootfs, rootfs }), /one diff ID for each layer/],
    [JSON.stringify({ rootfs, RootFS: rootfs }), /only in case/],
    [JSON.stringify({ rootfs: { ...rootfs, Diff_IDs: [] } }), /only in case/],
    ["[".repeat(100), /too large/],
    ["text", /one diff ID for each layer/],
  ] as const) {
    const plan = planImage(imageOf([plain]).manifest, Buffer.from(text));
    assert.match(plan.ok ? "" : plan.error, cause);
  }
});

test("a Docker image becomes an OCI image whose config differs only in its diff IDs", () => {
  const chunked = { "io.github.containers.zstd-chunked.manifest-position": "1:2:3:4", mine: "a" };
  const first = descriptor("a", mediaTypes.dockerLayerGzip, {
    annotations: { ...chunked, "containerd.io/snapshot/remote/stargz.digest": digestOf("other") },
    Annotations: { [tocDigestAnnotation]: digestOf("forged") },
    data: "AA==",
  });
  const second = descriptor("b", mediaTypes.dockerLayerGzip);
  const image = imageOf([first, second], {
    mediaType: mediaTypes.dockerManifest,
    config: descriptor("config", mediaTypes.dockerConfig),
    subject: descriptor("subject"),
    annotations: { title: "app" },
  });
  const keep = (): LayerConversion => ({ type: "kept", reason: "odd" });
  const { content, kept } = rewriteImage(image, (layer) =>
    layer.digest === first.digest ? converted(layer) : keep(),
  );
  assert(content !== null);
  assert.deepEqual(kept, [{ digest: second.digest, reason: "odd" }]);
  const diffIds = JSON.stringify([digestOf(`new ${diffIdOf(first)}`), diffIdOf(second)]);
  const config = `{"big": 9007199254740993, "rootfs": {"diff_ids":${diffIds}}}`;
  assert.equal(Buffer.from(content.config.bytes).toString(), config);
  const digest = digestOf(`new ${first.digest}`);
  const annotations = { mine: "a", [tocDigestAnnotation]: digest };
  assert.deepEqual(parse(content.manifest.bytes), {
    schemaVersion: 2,
    mediaType: mediaTypes.ociManifest,
    config: descriptor(config, mediaTypes.ociConfig, { size: config.length }),
    layers: [{ mediaType: mediaTypes.ociLayerGzip, digest, size: 2, annotations }, descriptor("b")],
    annotations: { title: "app" },
  });
  assert.equal(rewriteImage(imageOf([second]), keep).content, null);
});

test("a pushed table of contents is replaced, or dropped if its layer stays", () => {
  const toc = { [tocDigestAnnotation]: digestOf("pushed") };
  const chunked = { "io.github.containers.zstd-chunked.manifest-checksum": digestOf("pushed") };
  for (const fields of [{ annotations: toc }, { Annotations: toc }, { annotations: chunked }]) {
    const image = imageOf([descriptor("a", undefined, fields)]);
    const layersAfter = (conversionOf: (layer: ImageLayer) => LayerConversion) =>
      parse(rewriteImage(image, conversionOf).content?.manifest.bytes).layers;
    const [layer] = layersAfter(converted);
    assert.deepEqual(layer.annotations, { [tocDigestAnnotation]: layer.digest });
    assert.deepEqual(
      layersAfter(() => ({ type: "kept", reason: "odd" })),
      [descriptor("a")],
    );
  }
});

test("a layer is kept if a directory without an entry has other attributes further down", () => {
  const [lower, upper] = [descriptor("lower"), descriptor("upper")];
  const isKept = (special: string[] | null, implied: string[]): boolean => {
    const { kept } = rewriteImage(imageOf([lower, upper]), (layer) => {
      if (layer.digest === upper.digest) return converted(layer, { implied, special: implied });
      return special === null ? { type: "kept", reason: "odd" } : converted(layer, { special });
    });
    return kept.some(({ digest }) => digest === upper.digest);
  };
  assert.equal(isKept(["tmp"], ["tmp"]), true);
  assert.equal(isKept(["var/tmp"], ["var", "var/tmp2", "var/tmp/a"]), false);
  assert.equal(isKept(["home/"], ["home/a"]), true);
  assert.equal(isKept(["home/a"], [""]), true);
  assert.equal(isKept([], [""]), false);
  assert.equal(isKept(null, ["tmp"]), true);
  assert.equal(isKept(null, ["srv/private"]), true);
  assert.equal(isKept(null, [".prefetch.landmark"]), true);
  assert.equal(isKept(null, []), false);
});

test("an index gets the new children, loses their attestations and keeps the rest", () => {
  const child = (name: string, fields: object = {}) =>
    descriptor(name, mediaTypes.ociManifest, fields);
  const about = (name: string) =>
    child(`about ${name}`, { annotations: { "vnd.docker.reference.digest": digestOf(name) } });
  const platform = { os: "linux", architecture: "arm64", "os.features": ["a"] };
  const bytes = encode({
    schemaVersion: 2,
    mediaType: mediaTypes.dockerManifestList,
    manifests: [child("a", { platform }), child("b"), about("a"), about("b")],
    annotations: { title: "app" },
  });
  assert.equal(rewriteIndex(bytes, new Map([[digestOf("other"), child("new")]])), null);
  assert.deepEqual(parse(rewriteIndex(bytes, new Map([[digestOf("a"), child("new")]]))?.bytes), {
    schemaVersion: 2,
    mediaType: mediaTypes.ociIndex,
    manifests: [child("new", { platform }), child("b"), about("b")],
    annotations: { title: "app" },
  });
});
