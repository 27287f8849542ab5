// Decides which imported projects share their name with Docker Hub. Harbor does not record who chose a
// name, and every client of a mirror can pull from a public project, so its repositories must be compared
// with Docker Hub's. Private names are not sent there, so a private project could take no repository under
// a shared name. It gets a local one, like any project that an administrator creates.

import type { Document } from "../document/document.ts";

export function withSharedNames(document: Document): Document {
  const projects = document.projects?.map((each) =>
    each.public && each.proxy_cache === undefined ? { ...each, shared_name: true } : each,
  );
  return { ...document, projects };
}

/** A name is decided when its project is created, so a merge or a later run does not change it. */
export function withExistingNames(document: Document, current: Document): Document {
  const existing = new Set(current.projects?.map(({ name }) => name));
  const projects = document.projects?.map(({ shared_name, ...each }) =>
    shared_name && !existing.has(each.name) ? { ...each, shared_name } : each,
  );
  return { ...document, projects };
}
