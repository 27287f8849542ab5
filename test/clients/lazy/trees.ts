// An image that `artifact copy --estargz` has converted has the same tree as its original, both when
// containerd unpacks it and when the real snapshotter mounts it with verification on.

import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { existsSync, realpathSync } from "node:fs";
import { mkdir, readFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { computeDigest, mediaTypes } from "@sampan/oci/model";
import {
  buildImage,
  buildLayer,
  content,
  lowerLayer,
  oddLayer,
  type TarEntry,
  type TestImage,
  type TestLayer,
  tarFile,
  unconvertibleLayers,
  writeLayout,
} from "@sampan/oci/testing";
import { run } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import type { Bench, Check, Client } from "../client.ts";
import { containersNeeds, pushWithSkopeo } from "../registry/containers-tools.ts";
import { sampan } from "../swarm/cluster.ts";
import { stargzNeeds, startStargzNode } from "./stargz-node.ts";

export const lazyTrees: Client = {
  name: "lazy-trees",
  group: "lazy",
  needs: [
    ...[...stargzNeeds, ...containersNeeds],
    ...["skopeo", "python3"].map((command) => ({ command, packages: [command] })),
  ],
  needsRoot: true,
  onlyWay: "http",
  mayBeMissing: true,
  notInShortRun: true,
  prepare,
};

const listTree = join(root, "test", "clients", "lazy", "list-tree.py");

const imageOf = (...layers: (readonly TarEntry[])[]): TestImage =>
  buildImage(layers.map((entries) => buildLayer(entries)));

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const { host: registry, publicProject, username, password } = bench.registry;
  const folder = join(bench.folder, "node");
  const node = await startStargzNode({ folder, registry, route: "direct", backgroundFetch: false });
  bench.atEnd(() => node.stop());

  let trees = 0;
  const readTree = async (image: string, snapshotter: string): Promise<string[]> => {
    const name = `tree-${trees++}`;
    const target = join(bench.folder, name);
    await mkdir(target);
    const flag = `--snapshotter=${snapshotter}`;
    await node.ctr("containers", "create", flag, image, name).succeeded();
    const mountCommand = await node.ctr("snapshots", flag, "mounts", target, name).succeeded();
    await node.enter("sh", "-c", mountCommand);
    await node.enter("python3", listTree, target, `${target}.txt`);
    return (await readFile(`${target}.txt`, "utf8")).trimEnd().split("\n");
  };

  /** Returns the original's tree, and why layers were kept. */
  const compare = async (name: string, image: TestImage) => {
    const original = `${registry}/${publicProject}/trees-${name}:1`;
    const copy = `${original}-lazy`;
    const path = join(bench.folder, name);
    await writeLayout(path, { v1: image });
    await pushWithSkopeo(bench, { path, tag: "v1" }, { image: original });
    const login = {
      SAMPAN_URL: `http://${registry}`,
      SAMPAN_USER: username,
      SAMPAN_PASSWORD: password,
    };
    const report = await sampan(["artifact", "copy", "--estargz", "--json", original, copy], login);
    const estargz: { converted: number; kept: { reason: string }[] } = JSON.parse(report).estargz;

    const mountedBefore = node.mounts().lazy;
    if (estargz.kept.length === 0) await node.pull(copy);
    else await rejects(node.pull(copy), /was not pulled lazily/);
    equal(node.mounts().lazy - mountedBefore, estargz.converted);
    const mounted = await readTree(copy, "stargz");
    for (const each of [original, copy]) await node.pull(each, { snapshotter: "overlayfs" });
    const tree = await readTree(original, "overlayfs");
    deepEqual(differences(tree, mounted), []);
    deepEqual(differences(tree, await readTree(copy, "overlayfs")), []);
    return { tree, reasons: estargz.kept.map(({ reason }) => reason) };
  };

  return [
    {
      name: "gets the same tree for unusual entries, whiteouts and an empty layer",
      async run() {
        const chunked = [tarFile("two-chunks", "01234567".repeat(1 << 20))];
        chunked.push(tarFile("three-chunks", "0123456".repeat(1_300_000)));
        const { tree, reasons } = await compare("odd", imageOf(lowerLayer, [], oddLayer, chunked));
        deepEqual(reasons, []);
        match(tree.join("\n"), /odd\/xattrs.*security\.capability.*user\.binary/);
        ok(!tree.some((line) => /odd\/(removed|gone|opaque\/lower)/.test(line)));
        match(node.snapshotter.log(), /"msg":"verified"/);
      },
    },
    {
      name: "gets the same tree when the layers that eStargz cannot represent are kept",
      async run() {
        const tmp: TarEntry[] = [{ type: "folder", path: "tmp", mode: 0o1777 }];
        const layers = [tmp, [tarFile("tmp/a", "")], ...Object.values(unconvertibleLayers)];
        // A folder without an entry has the time of the pull, so the top layer gives it one.
        const top = [...tmp, tarFile("top", "lazy")];
        const { reasons } = await compare("kept", imageOf(...layers, top));
        const expected = ['no entry for "/tmp"', ...Object.keys(unconvertibleLayers)];
        deepEqual(
          reasons.map((reason) => expected.find((part) => reason.includes(part))),
          expected,
        );
      },
    },
    {
      name: "gets the same tree for Debian and npm packages",
      async run() {
        const image = buildImage(await packageLayers(bench.folder));
        const { tree, reasons } = await compare("packages", image);
        deepEqual(reasons, []);
        ok(tree.length > 1_000, `the tree has only ${tree.length} files`);
      },
    },
  ];
}

/** Packs packages that this machine has. The Debian ones have hard links and setuid programs. */
async function packageLayers(folder: string): Promise<TestLayer[]> {
  const pack = async (
    mediaType: string,
    args: readonly string[],
    input = "",
  ): Promise<TestLayer> => {
    const file = join(folder, "layer.tar");
    await run("tar", ["-cf", file, ...args], { input });
    const bytes = await readFile(file);
    const stored = mediaType === mediaTypes.ociLayer ? bytes : gzipSync(bytes, { level: 1 });
    return { ...content(mediaType, stored), diffId: computeDigest(bytes) };
  };
  const listed = await run("dpkg-query", ["--listfiles", "perl-base", "gzip", "mount", "bash"]);
  const paths = new Set<string>();
  for (const line of listed
    .split("\n")
    .filter((each) => each.startsWith("/") && existsSync(each))) {
    // /bin may be a link to /usr/bin.
    const real = join(realpathSync(dirname(line)), basename(line));
    for (let path = real; path !== "/"; path = dirname(path)) paths.add(path);
  }
  const debian = ["--format=posix", "--xattrs", "--no-recursion", "--files-from=-"];
  const npm = ["--format=gnu", "-C", join(root, "node_modules"), "fastify", "ajv"];
  return [
    await pack(mediaTypes.ociLayerGzip, debian, [...paths].sort().join("\n")),
    await pack(mediaTypes.ociLayer, npm),
  ];
}

/** Returns the first lines that only one of the lists has. */
function differences(expected: readonly string[], actual: readonly string[]): string[] {
  const only = (sign: string, lines: readonly string[], others: ReadonlySet<string>): string[] =>
    lines.flatMap((line) => (others.has(line) ? [] : [`${sign} ${line}`])).slice(0, 10);
  return [...only("-", expected, new Set(actual)), ...only("+", actual, new Set(expected))];
}
