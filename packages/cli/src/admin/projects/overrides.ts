// `sampan project override`: the local names that replace those of the upstreams.

import { printList } from "../client/lists.ts";
import { withoutHost } from "../client/names.ts";
import { printDone } from "../client/results.ts";
import { wholeSeconds } from "../client/times.ts";
import { type Noun, verb } from "../client/verb.ts";

const words = { "<NAME>": "a PROJECT, with every name under it, or a PROJECT/REPOSITORY" };

const list = verb({
  name: "list",
  description: "List the overrides.",
  quiet: "the names",
  notes: `The origin "upgrade" marks an override that an upgrade added, to keep a name
local. Review it, and then confirm it with "add" or remove it.`,
  examples: ["sampan project override list"],
  run: (call) =>
    printList(call, "GET /overrides", {
      plural: "overrides",
      whenEmpty: "no overrides",
      name: ({ name }) => name,
      columns: {
        NAME: ({ name }) => name,
        ORIGIN: ({ origin }) => origin,
        CREATOR: ({ creator }) => creator,
        CREATED: ({ creation_time }) => wholeSeconds(creation_time),
      },
    }),
});

const add = verb({
  name: "add",
  words,
  description: "Add an override, so that no upstream answers for a name.",
  notes: "Everyone who may push to the name then decides what clients get for it.",
  examples: ["sampan project override add corp", "sampan project override add library/nginx"],
  async run(call, typed) {
    const name = withoutHost(typed, call.server.url);
    await call.server.demand("PUT /overrides", { query: { name } });
    const covered = name.includes("/")
      ? name
      : `the names under ${name}/ (Docker Hub's image ${name} is named library/${name})`;
    printDone(call, { text: `only this registry now answers for ${covered}`, json: { name } });
  },
});

const remove = verb({
  name: "remove",
  words,
  description: "Remove an override.",
  examples: ["sampan project override remove library/nginx"],
  async run(call, typed) {
    const name = withoutHost(typed, call.server.url);
    await call.server.demand("DELETE /overrides", { query: { name } });
    printDone(call, { text: `removed the override of ${name}`, json: { name } });
  },
});

export const overrideNoun: Noun = {
  name: "override",
  description:
    "Manage the local names that replace an upstream's. Without an override, no project " +
    "answers a request that names a mirrored host.",
  verbs: [list, add, remove],
};
