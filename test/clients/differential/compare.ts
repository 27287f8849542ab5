// Replays a script of TiKV's on Sampan, and finds the differences between their responses.

import { outcomeOf } from "./essentials.ts";
import { type Intended, intended } from "./intended.ts";
import { isMessage, type Script, type Step } from "./script.ts";
import type { Session } from "./session.ts";
import { show, showStep } from "./text.ts";

export interface Difference {
  /** It is the same for all differences of one kind, such as `KvGet .value`. */
  readonly name: string;
  /** The name and both values, as in `KvGet .value: TiKV "1", Sampan nothing`. */
  readonly text: string;
}

export interface Comparison {
  readonly script: Script;
  /** Sampan's steps. They end early after a difference that leaves the stores in different states. */
  readonly steps: readonly Step[];
  readonly listed: readonly Intended[];
  /** The first difference that is not listed. It is in the last step. */
  readonly unlisted: Difference | null;
}

export async function compare(session: Session, script: Script): Promise<Comparison> {
  const { steps } = session;
  const listed: Intended[] = [];
  for (const [index, tikv] of script.steps.entries()) {
    await session.perform(tikv.action, tikv.request);
    const sampan = steps[index]?.response ?? {};
    for (const difference of differences(tikv, sampan, script.prefix)) {
      const [before, next] = [script.steps.slice(0, index), script.steps[index + 1]];
      const facts = { request: tikv.request, tikv: tikv.response, sampan, before, next };
      const entry = intended.find(
        ({ pattern, when }) => pattern.test(difference.text) && (when?.(facts) ?? true),
      );
      if (entry === undefined) return { script, steps, listed, unlisted: difference };
      listed.push(entry);
    }
    if (listed.some(({ diverges }) => diverges)) break;
  }
  return { script, steps, listed, unlisted: null };
}

/** Shows the script up to its unlisted difference. */
export function report({ script, steps, unlisted }: Comparison): string {
  const { kind, number, prefix, seed } = script;
  return [
    `${unlisted?.text}, in a sequence of the kind ${kind}:`,
    ...script.steps.slice(0, steps.length).map((step) => showStep(step, prefix)),
    `  Sampan: ${show(steps.at(-1)?.response, prefix)}`,
    `To replay it: npm run clients -- differential --seed ${seed} --first ${number} --count 1`,
  ].join("\n");
}

function differences({ action, response }: Step, sampan: Step["response"], prefix: Buffer) {
  const [expected, actual] = [outcomeOf(response), outcomeOf(sampan)];
  const outcomes = `${action}: TiKV ${expected}, Sampan ${actual}`;
  if (expected !== actual) return [{ name: outcomes, text: outcomes }];
  const found: Difference[] = [];
  const shown = (value: unknown) => (value === undefined ? "nothing" : show(value, prefix));
  const visit = (a: unknown, b: unknown, name: string): void => {
    if (isMessage(a) && isMessage(b)) {
      for (const field in { ...a, ...b }) visit(a[field], b[field], `${name}.${field}`);
    } else if (Array.isArray(a) && Array.isArray(b) && a.length === b.length) {
      for (const [index, item] of a.entries()) visit(item, b[index], name);
    } else if (a !== b && shown(a) !== shown(b)) {
      found.push({ name, text: `${name}: TiKV ${shown(a)}, Sampan ${shown(b)}` });
    }
  };
  visit(response, sampan, `${action} `);
  return found;
}
