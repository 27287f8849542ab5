// The demo's past: a tag that has moved, entries in the recycle bin, and a deleted project.

import { buildDemoImage, buildMultiPlatformImage } from "./images.ts";
import { artifactPath, type DemoSite, repositoryPath } from "./site.ts";

/** The repositories of the project `shop` must exist. */
export async function addDeletions({ api, registry }: DemoSite): Promise<void> {
  const name = "shop/checkout";
  const candidate = buildMultiPlatformImage({ name, version: "1.8.0-rc.1", runtime: "node" });
  await registry.push(name, candidate, "1.8.0-rc.1");
  await registry.push(name, candidate, "latest");
  await api.send("POST", `${repositoryPath(name)}/tags/latest/rollback`, {
    expected_digest: candidate.manifest.digest,
  });
  await api.send("DELETE", artifactPath(name, "1.8.0-rc.1"));

  const tags = `${artifactPath("shop/catalog", "3.1.0")}/tags`;
  await api.send("POST", tags, { name: "staging" });
  await api.send("DELETE", `${tags}/staging`);

  await api.send("POST", "/projects", { project_name: "prototype" });
  for (const name of ["shop/coupons", "prototype/chat"]) {
    await registry.push(name, buildDemoImage({ name, version: "0.1.0", runtime: "base" }), "0.1.0");
    await api.send("DELETE", repositoryPath(name));
  }
  await api.send("DELETE", "/projects/prototype");
}
