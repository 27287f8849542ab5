import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { type Api, list } from "../api.ts";
import { projectRobot } from "../kinds/robots.ts";
import { createGaps } from "./gaps.ts";

/** Serves the numbers from 1 to 150, and fails each page that has a broken one. */
const harborWith = (broken: readonly number[]): Api => ({
  url: "http://harbor.test",
  async send(_, path) {
    const [size = 0, page = 0] = path.match(/\d+/g)?.map(Number) ?? [];
    const body = Array.from({ length: size }, (_, at) => (page - 1) * size + at + 1).filter(
      (each) => each <= 150,
    );
    if (body.some((each) => broken.includes(each)))
      return { status: 500, headers: new Headers(), body: null, text: "broken" };
    const headers = new Headers(page * size < 150 ? { link: 'rel="next"' } : {});
    return { status: 200, headers, body, text: "" };
  },
});

test("a page with a broken item is read item by item", async () => {
  for (const broken of [[], [1], [7, 8], [100], [150], [1, 2, 3, 4], [7, 8, 9, 10]]) {
    const messages: string[] = [];
    const gaps = createGaps(harborWith(broken), (_, __, message) => messages.push(message));
    const read = await gaps.read(
      [projectRobot, "shop"],
      async (api) => (await list(api, "GET /robots")).map(Number),
      String,
    );
    if (broken.length < 4)
      deepEqual([read.length, messages.length], [150 - broken.length, broken.length]);
    for (const message of messages) match(message, /returned 500/);
    for (let each = 1; each <= 150; each += 1)
      equal(gaps.has(projectRobot, ["shop", `${each}`]), !read.includes(each));
    equal(gaps.has(projectRobot, ["other", "1"]), false);
  }
});
