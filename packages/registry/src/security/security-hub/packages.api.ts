// Lists the images that contain a package, in the projects whose reports the caller may read. Each page
// also counts the images that it could not search, so that an empty list is not taken for "none".

import type { InstalledPackage } from "@sampan/scanner/model";
import type { PackageMatch } from "@sampan/scanner/sbom";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  failed,
  type Identity,
  read,
  route,
} from "../../access/index.ts";
import {
  type ApiPackageItem,
  type ApiPackageSearch,
  packageSearchSchema,
} from "../../base/index.ts";
import { type ManifestOf, readRunning } from "../../content/index.ts";
import { tagsOfImage } from "./image-names.store.ts";
import { projectManifests, readImagePackages } from "./image-packages.ts";
import {
  nextPageHeaders,
  pagedSearchParameters,
  remainingProjects,
  searchMsMax,
} from "./paged-search.api.ts";
import { sourceFor } from "./scanned-images.ts";
import type { SecurityHubDeps } from "./security-hub.api.ts";
import { oncePerObject } from "./value-pool.ts";

const packagesQuery = {
  type: "object",
  required: ["name", "page_size"],
  properties: {
    /** A package's name, its source package or its package URL. It may end with the version range. */
    name: { type: "string", minLength: 1, maxLength: 1_000 },
    /** A version or a range, such as `>=2.0,<2.17.1`. */
    version: { type: "string", maxLength: 255 },
    ...pagedSearchParameters,
  },
} as const;

const tagsMax = 10;
/** Further matches in one image are left out. */
const imageItemsMax = 1_000;

export const packageRoutes = [
  route({
    operation: "sampanSearchPackages",
    method: "GET",
    path: "/api/v2.0/security/packages",
    access: "user",
    schema: { query: packagesQuery, reply: packageSearchSchema },
    handle: search,
  }),
];

async function search(
  context: Context,
  { identity, query, url }: ApiRequest<unknown, XStatic<typeof packagesQuery>>,
  { source: all, limit }: SecurityHubDeps,
): Promise<ApiReply<ApiPackageSearch>> {
  const projects = await remainingProjects(context, identity, query);
  if (!projects.ok) return projects.error;
  const { findPackages, parsePackageQuery } = await import("@sampan/scanner/sbom");
  const wanted = parsePackageQuery(query.name, query.version);
  if (!wanted.ok) return failed("bad-request", wanted.error);
  const matchesOf = oncePerObject((pkg: InstalledPackage) => findPackages(wanted.value, [pkg]));
  const matchesIn = oncePerObject((packages: readonly InstalledPackage[]) =>
    packages.flatMap(matchesOf).slice(0, imageItemsMax),
  );

  return limit.run(async (signal) => {
    const source = await sourceFor(all, query, signal);
    const { clock } = context.env;
    const deadlineMs = clock.monotonic() + searchMsMax;
    const items: ApiPackageItem[] = [];
    const images = { searched: 0, incomplete: 0, not_scanned: 0, external: 0 };
    const respond = (last: ManifestOf | null): ApiReply<ApiPackageSearch> => ({
      status: 200,
      headers: nextPageHeaders(url, last),
      body: { items, images },
    });
    for (const { project, after } of projects.value) {
      for await (const image of projectManifests(source, project.name, after)) {
        signal.throwIfAborted();
        if (!project.repositories.has(image.repository)) continue;
        const found = await readImagePackages(source, image);
        if (found.type === "not-scanned") images.not_scanned += 1;
        if (found.type === "external") images.external += 1;
        if (found.type === "listed") {
          images.searched += 1;
          if (!found.isComplete) images.incomplete += 1;
          const matches = matchesIn(found.packages);
          items.push(
            ...(await apiItems(context, { identity, projectId: project.id }, image, matches)),
          );
        }
        const isFull = items.length >= query.page_size;
        if (isFull || clock.monotonic() >= deadlineMs) return respond(image);
      }
    }
    return respond(null);
  });
}

async function apiItems(
  context: Context,
  { identity, projectId }: { readonly identity: Identity; readonly projectId: number },
  image: ManifestOf,
  matches: readonly PackageMatch[],
): Promise<ApiPackageItem[]> {
  if (matches.length === 0) return [];
  const [tags, [running]] = await read(context, (reader) =>
    Promise.all([tagsOfImage(reader, image, tagsMax), readRunning(reader, identity, [image])]),
  );
  return matches.map(({ package: pkg, isUncertain }) => ({
    project_id: projectId,
    repository_name: image.repository,
    digest: image.digest,
    tags,
    ...(running && { running }),
    package: pkg.name,
    version: pkg.version,
    type: pkg.type,
    path: `/${pkg.path}`,
    uncertain: isUncertain || (pkg.guessed?.length ?? 0) > 0,
  }));
}
