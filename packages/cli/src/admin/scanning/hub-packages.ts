// `sampan scan affected --package`: the images that contain a package.

import type { QueryOf } from "@sampan/registry/api";
import type { ApiPackageItem } from "@sampan/registry/schema";
import { printRows, responsesOf } from "../client/lists.ts";
import type { Call } from "../client/verb.ts";
import { noteUnsearched, runningColumn } from "../running/running-text.ts";

export async function printImagesWithPackage(
  call: Call,
  query: QueryOf<"GET /security/packages">,
): Promise<void> {
  const total = { searched: 0, incomplete: 0, not_scanned: 0, external: 0 };
  async function* pages(): AsyncGenerator<readonly ApiPackageItem[]> {
    for await (const body of responsesOf(call.server, "GET /security/packages", { query })) {
      const { items, images } = body;
      for (const key of Object.keys(total) as (keyof typeof total)[]) total[key] += images[key];
      yield items;
    }
  }
  await printRows(call, pages(), {
    plural: "images",
    whenEmpty: "the package was not found in the images that were searched",
    name: ({ repository_name, digest }) => `${repository_name}@${digest}`,
    columns: {
      REPOSITORY: ({ repository_name }) => repository_name,
      TAGS: ({ tags }) => tags?.join(" "),
      PACKAGE: (item) => item.package,
      INSTALLED: ({ version, uncertain }) => (uncertain ? `${version} (uncertain)` : version),
      TYPE: ({ type }) => type,
      PATH: ({ path }) => path,
      ...(query.running ? runningColumn : {}),
      DIGEST: ({ digest }) => digest,
    },
  });
  const all = total.searched + total.not_scanned + total.external;
  const gaps = Object.entries({
    "not scanned": total.not_scanned,
    "scanned by an external scanner, which lists no packages": total.external,
    "examined only in part": total.incomplete,
  }).flatMap(([what, count]) => (count === 0 ? [] : [`; ${count} ${what}`]));
  call.terminal.err(`sampan: searched ${total.searched} of ${all} images${gaps.join("")}\n`);
  if (query.running) await noteUnsearched(call, query.project);
}
