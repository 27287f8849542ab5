// `sampan sbom`: generates and prints software bills of materials.

import { setTimeout as sleep } from "node:timers/promises";
import { type ArtifactRef, artifactRoute } from "@sampan/registry/api";
import { sbomFormats } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { printJson } from "../output.ts";
import { parseImage } from "./client/names.ts";
import { matchesPlatform, platformText } from "./client/platforms.ts";
import { printDone } from "./client/results.ts";
import type { ServerClient } from "./client/server-client.ts";
import { type Noun, verb } from "./client/verb.ts";

const pollMs = 500;

const generate = verb({
  name: "generate",
  words: { "<ARTIFACT>": "an image or an index, as PROJECT/REPOSITORY:TAG or …@DIGEST" },
  description:
    "Generate the SBOM of an image and wait for it. The SPDX and CycloneDX documents are stored " +
    "as accessories and replace the previous ones.",
  examples: ["sampan sbom generate library/app:1.0"],
  async run(call, given) {
    const { server } = call;
    const artifact = parseImage(given, server.url);
    // The tag may move while the job runs.
    const { digest = "" } = (await server.demand(`GET ${artifactRoute}`, { params: artifact }))
      .body;
    await server.demand(`POST ${artifactRoute}/scan`, {
      params: { ...artifact, reference: digest },
      body: { scan_type: "sbom" },
    });
    for (;;) {
      const response = await server.demand(`GET ${artifactRoute}`, {
        params: { ...artifact, reference: digest },
        query: { with_sbom_overview: true },
      });
      const overview = response.body.sbom_overview;
      const status = overview?.scan_status;
      if (status === "Success") {
        printDone(call, { text: `generated the SBOM of ${given}`, json: overview });
        return;
      }
      if (status !== "Pending" && status !== "Running") {
        const reason = overview?.error ?? "the job was stopped";
        throw new CommandFailure(`cannot generate the SBOM of ${given}: ${reason}`);
      }
      await sleep(pollMs);
    }
  },
});

const show = verb<{ format?: (typeof sbomFormats)[number]; platform?: string }>({
  name: "show",
  words: { "<ARTIFACT>": "an image, as PROJECT/REPOSITORY:TAG or PROJECT/REPOSITORY@DIGEST" },
  description: "Print the SBOM of an image as JSON.",
  options: [
    {
      flags: "--format <FORMAT>",
      means: "spdx (SPDX 2.3, the default) or cyclonedx (CycloneDX 1.6)",
      parse(text) {
        const name = text.trim().toLowerCase();
        if (sbomFormats.some((format) => format === name)) return name;
        throw new CommandFailure(`invalid --format "${text}": expected spdx or cyclonedx`, 2);
      },
    },
    { flags: "--platform <PLATFORM>", means: "the image of an index, such as linux/arm64" },
  ],
  examples: [
    "sampan sbom show library/app:1.0",
    "sampan sbom show library/app:1.0 --format cyclonedx",
  ],
  async run({ server, options, terminal }, given) {
    const ref = parseImage(given, server.url);
    const { platform } = options;
    const reference =
      platform === undefined ? ref.reference : await platformDigest(server, ref, platform);
    const response = await server.demand(`GET ${artifactRoute}/sbom`, {
      params: { ...ref, reference },
      query: { format: options.format },
    });
    printJson(terminal, response.body);
  },
});

/** Returns the digest of the only image of an artifact that has the platform. */
async function platformDigest(
  server: ServerClient,
  ref: ArtifactRef,
  wanted: string,
): Promise<string> {
  const { body: artifact } = await server.demand(`GET ${artifactRoute}`, { params: ref });
  const children = (artifact.references ?? []).map(({ child_digest, platform }) => ({
    digest: child_digest,
    platform: platformText(platform),
  }));
  const own = { digest: artifact.digest, platform: platformText(artifact.extra_attrs) };
  const images = children.length > 0 ? children : [own];
  const [first, ...others] = images.filter(({ platform }) => matchesPlatform(platform, wanted));
  if (first !== undefined && others.every(({ digest }) => digest === first.digest)) {
    return first.digest;
  }
  const known = images.map(({ platform }) => platform || "unknown").join(", ");
  const count = first === undefined ? "no image" : "several images";
  throw new CommandFailure(`--platform ${wanted} matches ${count}; the platforms are ${known}`);
}

export const sbomNoun: Noun = {
  name: "sbom",
  description: "Generate and show software bills of materials (SBOMs).",
  verbs: [generate, show],
};
