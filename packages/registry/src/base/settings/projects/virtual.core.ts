// Explains why a request that needs a project's own repositories cannot work in a virtual project.

/** Returns null for a project that is not virtual. */
export function storesNothing(project: { readonly name: string; readonly virtualOf?: unknown }) {
  return project.virtualOf === undefined
    ? null
    : `${project.name} is a virtual project and stores nothing; use one of its members`;
}

export const noCopiesInProxy =
  "a proxy cache project serves only what its upstream has; replicate the images into another project";
