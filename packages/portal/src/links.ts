// The URLs of the pages that other pages link to. `repository` includes the project's name.

export function projectLink(project: string): string {
  return `/projects/${encodeURIComponent(project)}`;
}

export function repositoryLink(repository: string): string {
  return linkBelowProject(repository, "repositories");
}

export function artifactLink(repository: string, digest: string): string {
  return `${linkBelowProject(repository, "artifacts")}@${digest}`;
}

export function tagHistoryLink(repository: string, tag: string): string {
  return `${linkBelowProject(repository, "history")}:${tag}`;
}

function linkBelowProject(repository: string, kind: string): string {
  const [project = "", ...rest] = repository.split("/");
  return `${projectLink(project)}/${kind}/${rest.map(encodeURIComponent).join("/")}`;
}

/** The sign-in page, which returns to `from` afterwards. */
export function signInLink(from: { readonly pathname: string; readonly search: string }): string {
  return `/sign-in?${new URLSearchParams({ next: from.pathname + from.search })}`;
}
