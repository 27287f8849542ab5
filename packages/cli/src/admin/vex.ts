// `sampan vex`: manages the OpenVEX documents of a project.

import { createReadStream } from "node:fs";
import { errorMessage } from "@sampan/env";
import { projectSetting } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { parseJsonObject, readAll } from "../input.ts";
import { findIn, printList } from "./client/lists.ts";
import { printDone } from "./client/results.ts";
import { wholeSeconds } from "./client/times.ts";
import { type Noun, verb } from "./client/verb.ts";

const projectWord = { "<PROJECT>": "the project name" } as const;

/** The limit of the API on a request body. */
const documentBytesMax = 1024 * 1024;

const add = verb({
  name: "add",
  words: { ...projectWord, "<FILE>": "an OpenVEX document" },
  description: "Add an OpenVEX document to a project. It replaces a document with the same @id.",
  quiet: "the id",
  examples: ["sampan vex add team-a app.openvex.json"],
  async run(call, project, path) {
    const { server, terminal } = call;
    const document = await readDocument(path);
    const { body: added } = await server.demand("POST /projects/:project/vex", {
      params: { project },
      body: document,
    });
    const count = added.statements === 1 ? "1 statement" : `${added.statements} statements`;
    const text = `added VEX document ${added.id} with ${count} to ${project}`;
    printDone(call, { text, json: added, name: added.id });
    for (const warning of added.warnings ?? []) terminal.err(`warning: ${warning}\n`);
    // A robot may have permission to update the project but not to read it.
    const shown = await server.ask("GET /projects/:project", { params: { project } });
    if (!shown.ok) return;
    const { metadata } = shown.body;
    if (projectSetting(metadata, "prevent_vul_vex")) return;
    const remedy = `sampan project policy ${project} --vex`;
    terminal.err(`warning: the project does not apply VEX documents yet; run: ${remedy}\n`);
  },
});

const list = verb({
  name: "list",
  words: projectWord,
  description: "List the VEX documents of a project.",
  quiet: "the ids",
  examples: ["sampan vex list team-a"],
  run: (call, project) =>
    printList(call, "GET /projects/:project/vex", {
      params: { project },
      plural: "VEX documents",
      name: ({ id }) => id,
      columns: {
        ID: ({ id }) => id,
        DOCUMENT: ({ document_id }) => document_id,
        AUTHOR: ({ author }) => author,
        STATEMENTS: ({ statements }) => statements,
        ADDED: ({ creation_time }) => wholeSeconds(creation_time),
      },
    }),
});

const remove = verb({
  name: "remove",
  words: { ...projectWord, "<ID>": "the number in the list, or the document's @id" },
  description: "Remove a VEX document. The findings that it exempted can then block pulls again.",
  examples: ["sampan vex remove team-a 1"],
  async run(call, project, given) {
    const found = await findIn(
      call.server,
      "GET /projects/:project/vex",
      { params: { project } },
      ({ id, document_id }) => String(id) === given || document_id === given,
    );
    if (found?.id === undefined) {
      throw new CommandFailure(`VEX document ${given} not found; see sampan vex list ${project}`);
    }
    await call.server.demand("DELETE /projects/:project/vex/:document", {
      params: { project, document: found.id },
    });
    printDone(call, { text: `removed VEX document ${found.id} from ${project}`, json: found });
  },
});

export const vexNoun: Noun = {
  name: "vex",
  description: "Manage OpenVEX documents. They mark findings as not affecting an image.",
  verbs: [add, list, remove],
};

async function readDocument(path: string): Promise<Record<string, unknown>> {
  try {
    return parseJsonObject(await readAll(createReadStream(path), "it", documentBytesMax));
  } catch (error) {
    throw new CommandFailure(`cannot read ${path}: ${errorMessage(error)}`, 2);
  }
}
