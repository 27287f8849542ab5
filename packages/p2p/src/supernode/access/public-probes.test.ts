import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { err } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { sourceFailure } from "../../source/refusals.ts";
import type { Refusal } from "../../source/source.ts";
import { PublicProbes } from "./public-probes.ts";

const env = createNodeEnv({
  service: "test",
  log: { level: "error", format: "json", stream: { write: () => undefined } },
});
const notFound = sourceFailure("not-found", 404, "manifest unknown");

/** Suspects the 30 missing images of a repository. The project's one other image gets `refusal`. */
async function probeWithWitness(refusal: Refusal) {
  const asked: string[] = [];
  const closed: string[] = [];
  const ignore = (): void => undefined;
  const probes = new PublicProbes(
    env,
    {
      source: {
        async manifest({ repository }) {
          asked.push(repository);
          return err(repository === "team/witness" ? refusal : notFound);
        },
      },
      onClosed: ({ repository }) => void closed.push(repository),
      onServed: ignore,
      onGone: ignore,
      onLoginRequired: ignore,
    },
    new AbortController().signal,
  );
  const image = { registry: "registry.example", repository: "team/app", isBlob: false, agoMs: 0 };
  for (let at = 0; at < 30; at++) probes.watch({ ...image, digest: `sha256:${at}` });
  probes.watch({ ...image, repository: "team/witness", digest: "sha256:0" });
  probes.suspect(image);
  await env.clock.sleep(0);
  return { asked, closed };
}

test("a witness that is denied is withdrawn", async () => {
  const { closed } = await probeWithWitness(sourceFailure("denied", 401, "denied"));
  deepEqual(closed, ["team/witness"]);
});

test("a 429 for a witness pauses the probes", async () => {
  const { asked } = await probeWithWitness(sourceFailure("outage", 429, "too many requests"));
  deepEqual(asked, ["team/app", "team/witness"]);
});

test("witnesses count against the limit of a round", async () => {
  equal((await probeWithWitness(notFound)).asked.length, 20);
});
