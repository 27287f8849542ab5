// The labels of the system and of a project.

import { list } from "../api.ts";
import type { Label } from "../document/document.ts";
import { byName, collection, type Kind } from "./kind.ts";
import { project } from "./projects.ts";

export const label: Kind<Label> = {
  name: "label",
  at: ["labels"],
  key: byName,
  async read(scope) {
    const query =
      scope.project === null
        ? ({ scope: "g" } as const)
        : ({ scope: "p", project_id: Number(scope.ownerId) } as const);
    const labels = await list(scope.api, "GET /labels", { query });
    return labels.map(({ id, name, description, color }) => ({
      id,
      value: { name, description, color },
    }));
  },
  ...collection("POST /labels", (value: Label, scope) => ({
    ...value,
    scope: scope.project === null ? "g" : "p",
    project_id: Number(scope.ownerId),
  })),
};

export const projectLabel: Kind<Label> = {
  ...label,
  name: "project label",
  parent: project,
  referredToAs: label,
};
