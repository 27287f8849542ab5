// Orders a plan so that a mirror never serves names that its filter is about to exclude.

import type { Change } from "./change.ts";
import type { Project } from "./document/document.ts";
import { omit } from "./entries.ts";
import { project, projectMetadata } from "./kinds/projects.ts";

const mirrorFields = ["mirror", "mirror_host"];
const isMirrorField = (name: string) => mirrorFields.includes(name);

export const startsMirror = ({ kind, after, fields }: Change): boolean =>
  kind === project.name && fields.some(isMirrorField) && (after as Project).mirror === true;

export const setsFilter = ({ kind, fields }: Change): boolean =>
  kind === projectMetadata.name && fields.some((name) => name.startsWith("proxy_cache_filter_"));

/** All mirrors keep their order, because one may take the host that another gives up. */
export function startMirrorsAfterFilters(changes: Change[]): void {
  const starts = changes.filter(startsMirror);
  const last = changes.findLast(
    (change) => setsFilter(change) && starts.some(({ name }) => name === change.project),
  );
  if (last === undefined) return;
  const postponed = starts.map((change): Change => {
    const index = changes.indexOf(change);
    if (change.action === "update") {
      changes.splice(index, 1);
      return change;
    }
    const { fields } = change;
    const cache = omit(change.after, mirrorFields);
    changes[index] = {
      ...change,
      after: cache,
      fields: fields.filter((name) => !isMirrorField(name)),
    };
    return { ...change, action: "update", before: cache, fields: fields.filter(isMirrorField) };
  });
  changes.splice(changes.indexOf(last) + 1, 0, ...postponed);
}
