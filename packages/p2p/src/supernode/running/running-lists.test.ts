import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest, nodeReportsMax, runningImagesMax } from "@sampan/oci/model";
import type { Link } from "../../wire/link.ts";
import type { RunningMessage } from "../../wire/running-messages.ts";
import { RunningLists } from "./running-lists.ts";

function setUp(bytesMax?: number) {
  const { env } = createSimulatedWorld(1);
  const lists = new RunningLists(env, { onStored: () => undefined }, bytesMax);
  const closed: string[] = [];
  const connect = (node: string): Link =>
    ({ node, hello: { name: node }, close: () => void closed.push(node) }) as unknown as Link;
  const report = (link: Link, length: number, changes: Partial<RunningMessage> = {}): void => {
    const images = Array.from({ length }, (_, at) => {
      return { digest: computeDigest(Buffer.from(`${at}`)), name: "app", count: 1, containers: [] };
    });
    const whole = { run: 1, listing: 1, isWhole: true, hasMore: false, stored: [], images };
    lists.take(link, { type: "running", ...whole, ...changes });
  };
  const nodes = (): string[] => lists.changes("").reports.map(({ node }) => node);
  return { closed, connect, lists, nodes, report };
}

test("a reader gets every node, in pages of a limited size", () => {
  const { connect, lists, nodes, report } = setUp();
  for (let node = 0; node <= nodeReportsMax; node++) report(connect(`${node}`), 10);
  const first = lists.changes("");
  const last = lists.changes(first.cursor);
  deepEqual([first.hasMore, last.hasMore, last.reports.length], [true, false, 1]);
  const page = lists.lists(nodes());
  const next = lists.lists(page.rest);
  equal(page.reports.length + next.reports.length, nodeReportsMax);
  deepEqual([page.rest.length > 0, next.rest], [true, []]);
});

test("a node that does not fit is left out until it sends its whole list again", () => {
  const { closed, connect, lists, nodes, report } = setUp(4_000);
  const [a, b] = [connect("a"), connect("b")];
  for (const link of [a, b]) report(link, 10);
  deepEqual(nodes(), ["a"]);
  lists.gone(a);
  report(b, 1, { isWhole: false });
  deepEqual(nodes(), []);
  report(b, 10);
  deepEqual([nodes(), closed], [["b"], []]);
});

test("an unfinished report changes nothing, and one without an end closes the link", () => {
  const { closed, connect, lists, report } = setUp();
  const link = connect("a");
  report(link, 1);
  report(link, runningImagesMax, { hasMore: true });
  deepEqual([lists.lists(["a"]).reports[0]?.images.length, closed], [1, []]);
  report(link, 1, { hasMore: true });
  deepEqual(closed, ["a"]);
});
