import { equal } from "node:assert/strict";
import { test } from "node:test";
import { err } from "@sampan/env";
import { orDuringOutage } from "./outage.ts";
import { refusalFromWire } from "./wire-refusals.ts";

test("records are not used if the supernode declines while the registry may be up", async () => {
  const recalls = async (message: string) => {
    const answer = Promise.resolve(err(refusalFromWire({ status: 503, challenge: "", message })));
    return (await orDuringOutage(answer, () => "recorded")).ok;
  };
  equal(await recalls("a.example is unreachable"), true);
  for (const message of [
    "a.example is not in the list of allowed registries",
    "the supernode cannot reach localhost on the agent's machine; pull from it directly",
    "too many requests: this node already has 256 in flight",
    "the manifest is too large to relay (2000000 bytes); pull it from the upstream registry",
    // Release 0.1.0 words them differently.
    "a.example is not among the registries that are read here",
    "localhost is another machine for the supernode; the node has to ask it itself",
    "a node has 256 questions open already",
    "a manifest of 2000000 bytes; ask the registry itself",
  ]) {
    equal(await recalls(message), false, message);
  }
});
