// Generates sequences against one store, and compares another with it.

import { type Comparison, compare } from "./compare.ts";
import { type Kind, kinds } from "./kinds.ts";
import type { Script } from "./script.ts";
import { Choices } from "./sequences/choices.ts";
import { Sequence } from "./sequences/sequence.ts";
import { runWave } from "./session.ts";
import { type Endpoint, type KeySpace, keyIn, Store } from "./store.ts";

export interface Plan {
  readonly seed: number;
  /** The numbers of the sequences, by kind. */
  readonly numbers: ReadonlyMap<Kind, readonly number[]>;
}

const attemptsMax = 3;

/** Runs the plan's sequences for one kind of keys. */
export async function* runPlan(
  { seed, numbers }: Plan,
  space: KeySpace,
  endpoints: { readonly tikv: Endpoint; readonly sampan: Endpoint },
): AsyncGenerator<Comparison> {
  const tikv = await Store.open(endpoints.tikv, space);
  const sampan = await Store.open(endpoints.sampan, space);
  for (const kind of kinds.filter((each) => each.space === space)) {
    let left = numbers.get(kind) ?? [];
    for (let attempt = 1; left.length > 0; attempt++) {
      const again: number[] = [];
      for (const wave of wavesOf(kind, left)) {
        for (const result of await replay(sampan, kind, await generate(tikv, kind, seed, wave))) {
          const isFinal = result.unlisted === null || !kind.hasTimeouts || attempt === attemptsMax;
          if (isFinal) yield result;
          else again.push(result.script.number);
        }
      }
      left = again;
    }
  }
}

/** Replays scripts of one kind. */
export async function replay(
  store: Store,
  kind: Kind,
  scripts: readonly Script[],
): Promise<Comparison[]> {
  const results: Comparison[] = [];
  for (const wave of wavesOf(kind, scripts)) {
    await runWave(store, wave, kind.wave, async (session, script) => {
      results.push(await compare(session, script));
    });
  }
  return results;
}

async function generate(store: Store, kind: Kind, seed: number, numbers: readonly number[]) {
  const scripts: Script[] = [];
  const headings = numbers.map((number) => headingOf(kind, seed, number));
  await runWave(store, headings, kind.wave, async (session, heading) => {
    const choices = new Choices(seed, `sequence ${heading.number}`);
    await kind.generate(new Sequence(session, choices, kind.space));
    scripts.push({ ...heading, steps: session.steps });
  });
  return scripts;
}

/** A script that runs alone has all three regions. */
export function headingOf(kind: Kind, seed: number, number: number): Omit<Script, "steps"> {
  const prefix = keyIn(kind.space, kind.wave.size === 1 ? "y" : `yd${seed}.${number}/`);
  return { kind: kind.name, seed, number, prefix };
}

function* wavesOf<Item>({ wave: { size } }: Kind, items: readonly Item[]): Generator<Item[]> {
  for (let start = 0; start < items.length; start += size) yield items.slice(start, start + size);
}
