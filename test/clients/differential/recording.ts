// The scripts with TiKV's responses that `npm test` replays. text.ts describes their notation.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { root } from "../../harness/root.ts";
import type { Comparison } from "./compare.ts";
import { outcomeOf } from "./essentials.ts";
import { kinds } from "./kinds.ts";
import { headingOf } from "./run.ts";
import type { Script } from "./script.ts";
import { parseStep, showStep } from "./text.ts";

const file = join(root, "test", "clients", "differential", "recording.txt");

export async function readRecording(): Promise<Script[]> {
  const sections = (await readFile(file, "utf8")).split(/^=== /m).slice(1);
  return sections.map((section) => {
    const [title = "", ...steps] = section.trim().split(/\n(?! )/);
    const [, name, seed, number] = /^(\S+), seed (\d+), number (\d+)/.exec(title) ?? [];
    const kind = kinds.find((each) => each.name === name);
    if (kind === undefined) throw new Error(`the recording has an unknown title: ${title}`);
    const heading = headingOf(kind, Number(seed), Number(number));
    return { ...heading, steps: steps.map((step) => parseStep(step, heading.prefix)) };
  });
}

/**
 * Appends the shortest scripts that show something new, each cut off after that: an action's outcome,
 * or a difference. A recorded difference that is not listed fails the tests until it is fixed.
 */
export async function record(results: readonly Comparison[]): Promise<number> {
  const text = await readFile(file, "utf8");
  const seen = new Set((await readRecording()).flatMap(outcomesOf));
  const isNew = (feature: string) => !seen.has(feature) && seen.add(feature) !== undefined;
  const sections: string[] = [];
  for (const result of results.toSorted((a, b) => a.steps.length - b.steps.length)) {
    const { kind, number, prefix, seed, steps } = result.script;
    const shown = [...result.listed.map(({ reason }) => reason), result.unlisted?.name ?? ""];
    const notes = shown.filter((note) => !text.includes(note) && isNew(note));
    const compared = steps.slice(0, result.steps.length);
    const last = outcomesOf({ ...result.script, steps: compared })
      .map(isNew)
      .lastIndexOf(true);
    const kept = notes.length > 0 ? compared : compared.slice(0, last + 1);
    if (kept.length === 0) continue;
    const title = [`=== ${kind}, seed ${seed}, number ${number}`, ...notes].join("\n  # ");
    sections.push(["", title, ...kept.map((step) => showStep(step, prefix)), ""].join("\n"));
  }
  await writeFile(file, text + sections.join(""));
  return sections.length;
}

/** Names each step by its action, its errors and the fields of its response. */
function outcomesOf({ kind, steps }: Script): string[] {
  // Transactions work alike in both API versions, so one success of each action covers API V2.
  const isV2 = /^v2-(?!raw|regions)/.test(kind);
  const group = /raw|regions|gc|queues/.test(kind) ? kind : "";
  return steps.map(({ action, response }) => {
    const fields = `${Object.keys(response)} ${response["action"]}`;
    return isV2
      ? `${kind} ${action}`
      : `${group} ${action} ${outcomeOf(response)} ${group ? "" : fields}`;
  });
}
