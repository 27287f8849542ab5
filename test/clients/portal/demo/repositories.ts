// The demo's repositories: their images, descriptions, labels, signatures and scans.

import type { Content } from "@sampan/oci/testing";
import { buildCosignSignature, createTestKey, type TestKey } from "@sampan/trust/testing";
import type { Image } from "../../replication/registry-client.ts";
import { buildChart, buildDemoImage, buildMultiPlatformImage, type ImageSpec } from "./images.ts";
import { buildDemoModel } from "./model.ts";
import { artifactPath, type DemoSite, repositoryPath } from "./site.ts";

interface Release extends Omit<ImageSpec, "name" | "runtime"> {
  readonly otherTags?: readonly string[];
  readonly isMultiPlatform?: boolean;
  readonly isSigned?: boolean;
  readonly label?: LabelName;
}

interface Repository {
  readonly name: string;
  readonly runtime: ImageSpec["runtime"];
  readonly description: string;
  /** Oldest first. */
  readonly releases: readonly Release[];
}

export type LabelName = "production" | "deprecated" | "canary";

const storefrontDescription = `The web front end of the **sample shop**.

## Usage

\`\`\`sh
docker run -p 8080:8080 -e CATALOG_URL=http://catalog:8080 shop/storefront
\`\`\`

| Variable | Default | Meaning |
|---|---|---|
| \`CATALOG_URL\` | none | The address of the catalog service |
| \`LOG_LEVEL\` | \`info\` | One of \`debug\`, \`info\` and \`error\` |

See the [release notes](https://git.example.com/shop/storefront/releases).
`;

const production = { otherTags: ["latest"], isSigned: true, label: "production" } as const;

const repositories: readonly Repository[] = [
  {
    name: "library/base",
    runtime: "base",
    description: "The sample base image. Build every service **from this image**.",
    releases: [
      { version: "12.4", isOutdated: true, label: "deprecated" },
      { version: "12.8", isMultiPlatform: true, ...production },
    ],
  },
  {
    name: "analytics/models/recommender",
    runtime: "python",
    description: "Serves sample product recommendations.",
    releases: [{ version: "0.8.0", isOutdated: true }, { version: "0.9.2" }],
  },
  {
    name: "shop/catalog",
    runtime: "python",
    description: "The product catalog of the sample shop.",
    releases: [{ version: "3.1.0", ...production }],
  },
  {
    name: "shop/checkout",
    runtime: "node",
    description: "Carts, orders and payments of the sample shop.",
    releases: [{ version: "1.7.3", isOutdated: true, otherTags: ["latest"] }],
  },
  {
    name: "shop/storefront",
    runtime: "node",
    description: storefrontDescription,
    releases: [
      { version: "2.2.0", isOutdated: true, label: "deprecated" },
      { version: "2.3.0", isOutdated: true, isSigned: true },
      { version: "2.4.0", isSigned: true },
      { version: "2.4.1", isMultiPlatform: true, ...production },
      { version: "2.5.0-rc.1", label: "canary" },
    ],
  },
];

/** The projects and the labels must exist. Resolves when every image has been scanned. */
export async function addRepositories(
  site: DemoSite,
  labelIds: Readonly<Record<LabelName, number>>,
): Promise<void> {
  const { api, registry } = site;
  const key = createTestKey();
  const signer = { name: "release-key", type: "key", public_key: key.publicKey };
  await api.send("POST", "/projects/shop/signers", signer);
  await api.send("POST", "/system/signers", { ...signer, name: "platform-key" });

  await registry.push("shop/charts/storefront", buildChart("storefront", "1.2.0"), "1.2.0");
  await api.send("PUT", repositoryPath("shop/charts/storefront"), {
    description: "The Helm chart of the sample shop's front end.",
  });
  await registry.push("shop/models/assistant", buildDemoModel(), "1.0");

  for (const { name, runtime, description, releases } of repositories) {
    for (const release of releases) {
      const build = release.isMultiPlatform ? buildMultiPlatformImage : buildDemoImage;
      const image: Image = build({ name, runtime, ...release });
      const path = artifactPath(name, release.version);
      await registry.push(name, image, release.version);
      for (const tag of release.otherTags ?? []) {
        await api.send("POST", `${path}/tags`, { name: tag });
      }
      if (release.label) await api.send("POST", `${path}/labels`, { id: labelIds[release.label] });
      if (release.isSigned) await sign(site, name, image.manifest, key);
      await api.send("POST", `${path}/scan`);
    }
    await api.send("PUT", repositoryPath(name), { description });
  }
  for (const { name, releases } of repositories) {
    for (const { version } of releases) await site.waitForScan(name, version);
  }
  for (const version of ["2.3.0", "2.4.0"]) {
    const path = artifactPath("shop/storefront", version);
    await api.send("POST", `${path}/scan`, { scan_type: "sbom" });
  }
}

export async function sign(
  site: DemoSite,
  repository: string,
  subject: Content,
  key: TestKey,
): Promise<void> {
  const { manifest, blobs } = buildCosignSignature(subject, key);
  const [config, ...layers] = blobs;
  if (config === undefined) throw new Error("the signature has no config");
  await site.registry.push(repository, {
    manifest,
    config,
    layers: layers.map((layer) => ({ ...layer, diffId: layer.digest })),
    platform: { architecture: "", os: "" },
  });
}
