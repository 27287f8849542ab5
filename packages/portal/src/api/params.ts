// The route and the parameters of a repository, for the page of tag history.

export { repositoryParams, repositoryRoute as repositoryPath } from "@sampan/registry/api";
