// What the areas above this one may import. README.md describes the area.

export { createProjectFeatures } from "./features.ts";
export { apiProjects } from "./lifecycle/project.api.ts";
export { addProject, insertProject } from "./lifecycle/project-creation.store.ts";
export { deleteProject, finishProjectDeletion } from "./lifecycle/project-removal.store.ts";
export { createProjectWithDefaults } from "./system-policy/defaults.ts";
export * as projectsTableFiles from "./table-files.ts";
