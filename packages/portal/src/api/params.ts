// The paths and path parameters that many pages share.

export const repositoryPath = "/projects/:project/repositories/:repository";
export const artifactPath = `${repositoryPath}/artifacts/:reference` as const;

export interface RepositoryParams {
  readonly project: string;
  readonly repository: string;
}

export interface ArtifactParams extends RepositoryParams {
  readonly reference: string;
}

/** `name` is the full name, with the project. */
export function repositoryParams(name: string): RepositoryParams {
  const slash = name.indexOf("/");
  return { project: name.slice(0, slash), repository: name.slice(slash + 1) };
}

export function artifactParams(repository: string, reference: string): ArtifactParams {
  return { ...repositoryParams(repository), reference };
}

/** The start of the routes that both the system and a project have. */
export interface Owner {
  readonly base: "/system" | "/projects/:project";
  readonly params: { readonly project: string };
}

export function ownerOf(project: string | undefined): Owner {
  const base = project === undefined ? "/system" : "/projects/:project";
  return { base, params: { project: project ?? "" } };
}
