// A registry that keeps its metadata in a real TiKV.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { Check } from "../client.ts";
import { freeEndpoint, startSampan } from "../registry/registry-under-test.ts";
import type { Source } from "./source.ts";

export function registryChecks(source: Source): Check[] {
  if (!source.modes.includes("transactional")) return [];
  return [{ name: "holds the metadata of a registry", run: () => pushAndPull(source) }];
}

async function pushAndPull({ apiVersion, folder, pd }: Source): Promise<void> {
  const own = join(folder, "registry");
  await mkdir(own);
  const environment = { SAMPAN_STORE: `tikv://${pd}${apiVersion === "v2" ? "/DEFAULT" : ""}` };
  const registry = await startSampan(own, { ...(await freeEndpoint()), environment });
  try {
    const { host, password, privateProject, username } = registry;
    const mediaType = "application/vnd.oci.image.manifest.v1+json";
    const headers = {
      authorization: `Basic ${btoa(`${username}:${password}`)}`,
      accept: mediaType,
    };
    const url = `http://${host}/v2/${privateProject}/app`;
    const upload = async (method: string, path: string, type: string, body: string) => {
      const sent = { method, body, headers: { ...headers, "content-type": type } };
      const response = await fetch(`${url}/${path}`, sent);
      assert.equal(response.status, 201, await response.text());
    };
    const digest = `sha256:${createHash("sha256").update("{}").digest("hex")}`;
    await upload("POST", `blobs/uploads/?digest=${digest}`, "application/octet-stream", "{}");
    const config = { mediaType: "application/vnd.oci.image.config.v1+json", digest, size: 2 };
    const manifest = JSON.stringify({ schemaVersion: 2, mediaType, config, layers: [] });
    await upload("PUT", "manifests/1", mediaType, manifest);
    assert.equal(await (await fetch(`${url}/manifests/1`, { headers })).text(), manifest);
  } finally {
    await registry.stop();
  }
}
