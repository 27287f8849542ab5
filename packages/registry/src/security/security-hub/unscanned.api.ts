// Counts the images that a search for a vulnerability cannot examine, so that an empty result is not taken
// for "none". It has the parameters and the cursor of the searches.

import { route } from "../../access/index.ts";
import type { ManifestOf } from "../../content/index.ts";
import { type ListedManifest, projectManifests, readImagePackages } from "./image-packages.ts";
import {
  nextPageHeaders,
  pagedSearchParameters,
  remainingProjects,
  searchMsMax,
} from "./paged-search.api.ts";
import type { ScanSource } from "./scanned-images.ts";
import type { SecurityHubDeps } from "./security-hub.api.ts";

const { project, after } = pagedSearchParameters;

export const unscannedRoutes = [
  route({
    operation: "sampanCountUnscannedImages",
    method: "GET",
    path: "/api/v2.0/security/unscanned",
    access: "user",
    schema: {
      query: { type: "object", properties: { project, after } },
      reply: { type: "object", required: ["count"], properties: { count: { type: "integer" } } },
    },
    async handle(context, { identity, query, url }, { source, limit }: SecurityHubDeps) {
      const projects = await remainingProjects(context, identity, query);
      if (!projects.ok) return projects.error;
      return limit.run(async (signal) => {
        const { clock } = context.env;
        const deadlineMs = clock.monotonic() + searchMsMax;
        let count = 0;
        const respond = (last: ManifestOf | null) =>
          ({ status: 200, headers: nextPageHeaders(url, last), body: { count } }) as const;
        for (const { project, after } of projects.value) {
          for await (const manifest of projectManifests(source, project.name, after)) {
            signal.throwIfAborted();
            if (!project.repositories.has(manifest.repository)) continue;
            if (await isUnscanned(source, manifest)) count += 1;
            if (clock.monotonic() >= deadlineMs) return respond(manifest);
          }
        }
        return respond(null);
      });
    },
  }),
];

async function isUnscanned(source: ScanSource, manifest: ListedManifest): Promise<boolean> {
  return (
    manifest.scanned === null && (await readImagePackages(source, manifest)).type === "not-scanned"
  );
}
