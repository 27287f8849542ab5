// Pushes and pulls with skopeo, for the suites that start a registry of their own.

import { copyFile, mkdir, mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../harness/command.ts";
import type { Need } from "../client.ts";
import { expectSameBlobs } from "../registry/comparison.ts";
import { containersEnvironment } from "../registry/containers-tools.ts";
import type { Layout } from "../registry/images.ts";
import { administrator } from "../registry/registry-under-test.ts";

export const skopeoNeed: Need = { command: "skopeo", packages: ["skopeo"] };

export interface Copier {
  push(layout: Layout, image: string): Promise<void>;
  /** Throws unless the image has the content of `layout`. */
  pullBack(layout: Layout, image: string): Promise<void>;
}

/** `authority` is the PEM file of the registry's CA, or null for plain HTTP. */
export async function createCopier(folder: string, authority: string | null): Promise<Copier> {
  const environment = await containersEnvironment({ folder });
  const certificates = join(folder, "certs");
  await mkdir(certificates);
  if (authority !== null) await copyFile(authority, join(certificates, "ca.crt"));
  const copy = (side: "src" | "dest", from: string, to: string) => {
    const login = `--${side}-creds=${administrator.username}:${administrator.password}`;
    const trust = [
      `--${side}-cert-dir=${certificates}`,
      `--${side}-tls-verify=${authority !== null}`,
    ];
    return run("skopeo", ["copy", login, ...trust, from, to], { environment });
  };
  return {
    async push(layout, image) {
      await copy("dest", `oci:${layout.path}:${layout.tag}`, `docker://${image}`);
    },
    async pullBack(layout, image) {
      const pulled = await mkdtemp(join(folder, "pulled"));
      await copy("src", `docker://${image}`, `oci:${pulled}:${layout.tag}`);
      await expectSameBlobs(layout, pulled);
    },
  };
}
