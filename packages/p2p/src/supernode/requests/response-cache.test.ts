import { deepEqual, equal, rejects } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { ResponseCache } from "./response-cache.ts";

function scenario(
  name: string,
  play: (given: {
    readonly answers: ResponseCache<string>;
    /** Records the request and responds after 100 ms. */
    readonly ask: (answer: string) => () => Promise<string>;
    readonly asked: readonly string[];
    readonly sleep: (ms: number) => Promise<void>;
  }) => Promise<void>,
): void {
  test(name, async () => {
    const world = createSimulatedWorld(1);
    const { clock } = world.env;
    const lifeMs = (answer: string) => (answer === "yes" ? 1_000 : 0);
    const answers = new ResponseCache<string>(world.env, { entriesMax: 2, lifeMs });
    const asked: string[] = [];
    const ask = (answer: string) => async () => {
      asked.push(answer);
      await clock.sleep(100);
      if (answer === "broken") throw new Error("broken");
      return answer;
    };
    await world.drive(play({ answers, ask, asked, sleep: (ms) => clock.sleep(ms) }));
  });
}

scenario("concurrent callers and those within the TTL share one request", async (given) => {
  const { answers, ask, asked, sleep } = given;
  const crowd = Array.from({ length: 100 }, () => answers.get("a", ask("yes")));
  deepEqual(new Set(await Promise.all(crowd)), new Set(["yes"]));
  await sleep(899);
  equal(answers.has("a"), true);
  await answers.get("a", ask("yes"));
  equal(asked.length, 1);
  await sleep(1);
  equal(answers.has("a"), false);
  await answers.get("a", ask("yes"));
  equal(asked.length, 2);
});

scenario(
  "what is not to be kept serves those alone who waited",
  async ({ answers, ask, asked }) => {
    await Promise.all([answers.get("a", ask("no")), answers.get("a", ask("no"))]);
    await answers.get("a", ask("no"));
    equal(asked.length, 2);
  },
);

scenario("a failure is shared, and forgotten", async ({ answers, ask }) => {
  const first = answers.get("a", ask("broken"));
  const second = answers.get("a", ask("broken"));
  await Promise.all([rejects(first), rejects(second)]);
  equal(await answers.get("a", ask("yes")), "yes");
});

scenario("beyond the bound the oldest is forgotten", async ({ answers, ask }) => {
  for (const key of ["a", "b", "c"]) await answers.get(key, ask("yes"));
  deepEqual(
    ["a", "b", "c"].map((key) => answers.has(key)),
    [false, true, true],
  );
});

scenario("a flood of denials does not evict valid responses", async ({ answers, ask }) => {
  await answers.get("a", ask("yes"));
  for (const key of ["b", "c", "d", "e", "f"]) await answers.get(key, ask("no"));
  equal(answers.has("a"), true);
});
