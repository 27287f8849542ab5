// Builds the image that the scan suite and the scan benchmark use: Debian 12 without its security
// updates in one layer, and old npm, Python and Go packages in three more.

import { createHash } from "node:crypto";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { buildImage, type TestImage } from "@sampan/oci/testing";
import { root } from "../../harness/root.ts";
import { hashOfSources, isPrepared, prepare, programFolder } from "../built-programs.ts";
import type { Need, PreparedNeed } from "../client.ts";
import { runGo } from "./go.ts";
import { installDebian, installerNeeds, installNpm, installPython } from "./installers.ts";
import { packLayer, readLayer, unpackLayer } from "./layer.ts";
import { whyNoTrivy } from "./trivy.ts";

const debianPackages = [
  "ca-certificates",
  "curl",
  "git",
  "libsqlite3-0",
  "libxml2",
  "openssh-client",
  "python3-minimal",
];
const npmPackages = {
  "@babel/runtime": "7.12.5",
  lodash: "4.17.15",
  minimist: "1.2.0",
  "node-fetch": "2.6.0",
  "regenerator-runtime": "0.13.11",
  ws: "7.4.0",
};
const pythonPackages = ["Jinja2==2.11.2", "requests==2.25.0", "urllib3==1.26.2", "Werkzeug==2.0.0"];
const goProgram = join(root, "test", "clients", "scan", "program");

/** The layers in order. Each function fills an empty root directory. */
const layers: Readonly<Record<string, (root: string) => Promise<void>>> = {
  debian: (root) => installDebian(root, debianPackages),
  npm: (root) => installNpm(join(root, "app"), npmPackages),
  python: (root) =>
    installPython(join(root, "usr/local/lib/python3.11/dist-packages"), pythonPackages),
  go: (root) => runGo(["build", "-o", join(root, "usr/local/bin/sample"), "."], goProgram),
};

const imageNeed: PreparedNeed = {
  command: "scan-image",
  version: createHash("sha256")
    .update(JSON.stringify([debianPackages, npmPackages, pythonPackages, hashOfSources(goProgram)]))
    .digest("hex")
    .slice(0, 12),
  // The image is of no use without Trivy, and takes a minute to build.
  whyUnavailable: () => (process.getuid?.() === 0 ? whyNoTrivy() : "debootstrap needs root"),
  async prepare(folder) {
    for (const [name, fill] of Object.entries(layers)) {
      const root = join(folder, name);
      await mkdir(root, { recursive: true });
      await fill(root);
      await packLayer(root);
    }
  },
};

/** Pass these to `install` before calling `readScanImage`. */
export const scanImageNeeds: readonly Need[] = [...installerNeeds, imageNeed];

/** Fills an empty directory with the image's Debian system. Builds the image if necessary. */
export async function unpackDebian(root: string): Promise<void> {
  if (!isPrepared(imageNeed)) await prepare(imageNeed);
  await unpackLayer(join(programFolder(imageNeed), "debian"), root);
}

/** Reads the image from the cache. */
export async function readScanImage(): Promise<TestImage> {
  const roots = Object.keys(layers).map((name) => join(programFolder(imageNeed), name));
  return buildImage(await Promise.all(roots.map(readLayer)));
}
