// Runs `sampan export`.

import { documentSchema, exportOf, formatDocument } from "@sampan/state";
import type { Call } from "../admin/client/verb.ts";
import { printJson } from "../output.ts";
import { printNotes, readServer } from "./server-state.ts";

export async function runExport({
  terminal,
  server,
  options,
}: Call<{ readonly schema?: boolean }>): Promise<void> {
  if (options.schema) return printJson(terminal, documentSchema);
  const { document, notes } = exportOf(await readServer(server));
  if (options.json) printJson(terminal, document);
  else terminal.out(formatDocument(document));
  printNotes(terminal, notes);
}
