// Tests searching the log by each term, by time, by several terms and from a cursor.

import assert from "node:assert/strict";
import test from "node:test";
import { seededRandom } from "@sampan/oci/testing";
import type { ProjectName } from "../core/project-name.ts";
import type { MetaWorld } from "../meta/testing/meta-world.ts";
import { nowMs, withMeta } from "../meta/testing/meta-world.ts";
import type { LogEvent, OutboxEvent } from "./event.ts";
import { indexEvent, termsOf } from "./event-index.ts";
import { appendEvents, readHead } from "./log.ts";
import { purgeEventsBefore } from "./purge.ts";
import { comparedMax, type EventSearch, searchEvents } from "./search.ts";
import { outboxRows } from "./tables.ts";

const everything: EventSearch = {
  terms: [],
  fromMs: null,
  toMs: null,
  holds: null,
  before: null,
  skip: 0,
  limit: 10,
};

/** One event per second, with rotating actors and operations. */
function eventAt(index: number): OutboxEvent {
  const project = `p${index % 3}` as ProjectName;
  const body =
    index % 5 === 0
      ? ({ type: "project.deleted", project: "gone" as ProjectName } as const)
      : ({ type: "project.updated", project, public: index % 2 === 0 } as const);
  return { ...body, actor: ["ann", "bob"][index % 2] ?? "", occurredMs: nowMs + index * 1_000 };
}

async function fill({ calm }: MetaWorld, count: number): Promise<LogEvent[]> {
  const all = Array.from({ length: count }, (_, index) => ({ ...eventAt(index), seq: index + 1 }));
  for (let from = 0; from < count; from += 500) {
    const page = all.slice(from, from + 500);
    await calm.transact(async (transaction) => {
      const head = await readHead(transaction);
      appendEvents(transaction, head, page.map(outboxRows.encode));
      for (const event of page) indexEvent(transaction, event);
    });
  }
  return all;
}

const logs: Readonly<Record<string, (event: LogEvent) => boolean>> = {
  "": () => true,
  ", where some were purged": ({ seq }) => seq > 100 && seq % 4 > 0,
};
for (const [what, isLeft] of Object.entries(logs)) {
  test(`a search finds what a look at every event finds, in the same order${what}`, () =>
    withMeta({}, async (meta) => {
      const all = (await fill(meta, 700)).filter(isLeft).reverse();
      const purge = {
        beforeMs: nowMs * 2,
        isMeant: (event: LogEvent) => !isLeft(event),
        dryRun: false,
      };
      await purgeEventsBefore(meta.env, meta.store, purge, new AbortController().signal);
      const random = seededRandom(11);
      const pick = <T>(items: readonly T[]): T => items[random.int(items.length)] as T;
      for (let round = 0; round < 200; round += 1) {
        const terms = [
          ...pick([[], [{ kind: "user", word: pick(["ann", "bob", "eve"]) } as const]]),
          ...pick([[], [{ kind: "operation", word: pick(["delete", "update"]) } as const]]),
          ...pick([[], [{ kind: "project", word: pick(["p0", "p1", "p9"]) } as const]]),
        ];
        const fromMs = pick([null, nowMs + random.int(700_000)]);
        const toMs = pick([null, nowMs + random.int(700_000)]);
        const holds = pick([null, (event: LogEvent) => event.seq % 7 === 0]);
        const search = { ...everything, terms, fromMs, toMs, holds, skip: random.int(30) };
        const expected = all.filter(
          (event) =>
            terms.every(({ kind, word }) =>
              termsOf(event).some((own) => own.kind === kind && own.word === word),
            ) &&
            event.occurredMs >= (fromMs ?? 0) &&
            event.occurredMs <= (toMs ?? Number.POSITIVE_INFINITY) &&
            (holds === null || holds(event)),
        );
        const found = await meta.read((reader) => searchEvents(reader, search));
        const page = expected.slice(search.skip, search.skip + search.limit);
        const asked = JSON.stringify({ ...search, holds: holds !== null });
        assert.deepEqual(found.events, page, asked);
        assert.deepEqual([found.total, found.isWhole], [expected.length, true], asked);
      }
    }));
}

test("a search for what is rare stops in time, and goes on from its cursor", () =>
  withMeta({}, async (meta) => {
    const count = comparedMax * 2 + 100;
    await fill(meta, count);
    const search = { ...everything, holds: (event: LogEvent) => event.seq === 7 };
    const looks: (number | null)[] = [];
    for (let before: number | null = null; ;) {
      const found = await meta.read((reader) => searchEvents(reader, { ...search, before }));
      looks.push(found.events.at(0)?.seq ?? null);
      if (found.next === null) break;
      before = found.next;
    }
    assert.deepEqual(looks, [null, null, 7]);
  }));
