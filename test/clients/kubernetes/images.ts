// Small images that pods can run. All of them are built on a static busybox.

import { randomBytes, randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestLayer } from "@sampan/oci/testing";
import { buildImage, buildLayer, writeLayout } from "@sampan/oci/testing";
import { run } from "../../harness/command.ts";
import type { Login, TestLayout } from "./scenario.ts";
import { busyboxProgram } from "./tools.ts";

interface ImageOptions {
  readonly size?: number;
  readonly command?: readonly string[];
  /** Layers to share with other images. */
  readonly base?: readonly TestLayer[];
}

/** Writes an image with a layer that no other image has. */
export async function createImage(
  folder: string,
  { size = 1024, command = ["cat", "/id"], base = [] }: ImageOptions = {},
): Promise<TestLayout> {
  const id = randomUUID();
  const unique = buildLayer([
    { type: "file", path: "id", bytes: Buffer.from(id) },
    { type: "file", path: "random", bytes: randomBytes(size) },
  ]);
  const architecture = process.arch === "x64" ? "amd64" : process.arch;
  const platform = { architecture, os: "linux" };
  const image = buildImage([await busyboxLayer(), ...base, unique], { command, platform });
  const path = join(folder, `image-${id}`);
  await writeLayout(path, { v1: image });
  return { source: `oci:${path}:v1`, digest: image.manifest.digest, id };
}

export function skopeo(...args: string[]): Promise<string> {
  return run("skopeo", ["--insecure-policy", ...args]);
}

export async function pushImage(source: string, reference: string, login: Login): Promise<void> {
  const credentials = `--dest-creds=${login.username}:${login.password}`;
  await skopeo("copy", "--quiet", credentials, source, `docker://${reference}`);
}

async function busyboxLayer(): Promise<TestLayer> {
  const applets = (await run(busyboxProgram, ["--list"])).trim().split("\n");
  return buildLayer([
    { type: "folder", path: "bin" },
    { type: "file", path: "bin/busybox", bytes: await readFile(busyboxProgram), mode: 0o755 },
    ...applets
      .filter((name) => name !== "busybox")
      .map((name) => ({ type: "link" as const, path: `bin/${name}`, target: "busybox" })),
  ]);
}
