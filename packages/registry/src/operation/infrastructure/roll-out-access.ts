// Decides which roll-outs a caller may see, and which of their nodes.

import type { Reader, Store } from "@sampan/kv/txn";
import { parseReference, parseRepositoryName } from "@sampan/oci/model";
import { type Identity, isAdmin, onlyRepositoryOf, subjectsIn } from "../../access/index.ts";
import {
  type ApiRollOut,
  type ApiRollOutView,
  findProjects,
  mayUseRepository,
  parseProjectName,
  repositoriesFor,
  withSnapshot,
} from "../../base/index.ts";
import { statManifest } from "../../content/index.ts";
import type { Infrastructure } from "./sources.ts";

export interface Viewer {
  readonly seesSupernodes: boolean;
  /** Returns null if the caller may not see the roll-out at all. */
  visibleNodes(rollOut: ApiRollOut): ApiRollOutView["visible_nodes"] | null;
}

/** The viewer is valid for the given roll-outs. */
export type FindViewer = (
  context: { readonly store: Store },
  identity: Identity,
  rollOuts: readonly ApiRollOut[],
) => Promise<Viewer>;

const unrestricted: Viewer = { seesSupernodes: true, visibleNodes: () => "all" };

export function findViewerFor({ isConsole, isOwnName = () => false }: Infrastructure): FindViewer {
  return isConsole ? async () => unrestricted : findViewerByPermissions(isOwnName);
}

/**
 * A caller who may read a repository of this registry sees its roll-outs as counts. One who may also push
 * to it sees the nodes that have pulled it. Only administrators see the rest of the cluster.
 *
 * `isOwnName` must come from the configuration. A caller chooses the Host header, and could name another
 * registry in it.
 */
function findViewerByPermissions(isOwnName: (registry: string) => boolean): FindViewer {
  const projectNameOf = ({ registry, repository }: ApiRollOut) =>
    isOwnName(registry) && repository.includes("/")
      ? parseProjectName(repository.slice(0, repository.indexOf("/")))
      : null;
  return async (context, identity, rollOuts) => {
    if (isAdmin(identity)) return unrestricted;
    const names = [...new Set(rollOuts.flatMap((rollOut) => projectNameOf(rollOut) ?? []))];
    const [found, subjectOf] = await withSnapshot(context.store, (reader) =>
      Promise.all([findProjects(reader, names), subjectsIn(reader, identity)]),
    );
    // A virtual project's images belong to its members, which the caller may be unable to read.
    const projects = new Map(found.flatMap((each) => (each.virtualOf ? [] : [[each.name, each]])));
    const projectOf = (rollOut: ApiRollOut) => {
      const name = projectNameOf(rollOut);
      return name === null ? undefined : projects.get(name);
    };
    // A roll-out that began before its project is of a deleted one, unless the image was pushed again.
    // Its `update_time` proves nothing, because nodes can still report on a deleted image.
    const older = rollOuts.filter(
      (each) => Date.parse(each.start_time) < (projectOf(each)?.createdMs ?? 0),
    );
    const exist = await withSnapshot(context.store, (reader) =>
      Promise.all(older.map((each) => hasImage(reader, each))),
    );
    const former = new Set(older.filter((_, index) => !exist[index]));
    return {
      seesSupernodes: false,
      visibleNodes(rollOut) {
        const { repository } = rollOut;
        const project = projectOf(rollOut);
        if (project === undefined || former.has(rollOut)) return null;
        if ((onlyRepositoryOf(identity) ?? repository) !== repository) return null;
        const subject = subjectOf(project.name);
        if (mayUseRepository(subject, project, "push", repository)) return "pulled";
        const mayRead =
          mayUseRepository(subject, project, "pull", repository) ||
          repositoriesFor(subject, project, "artifact:read").has(repository);
        return mayRead ? "none" : null;
      },
    };
  };
}

async function hasImage(reader: Reader, { repository, tag, digest }: ApiRollOut): Promise<boolean> {
  const [name, reference] = [parseRepositoryName(repository), parseReference(tag ?? digest)];
  if (!name.ok || !reference.ok) return false;
  return (await statManifest(reader, name.value, reference.value))?.digest === digest;
}
