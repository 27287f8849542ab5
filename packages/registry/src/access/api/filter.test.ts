// Tests Harbor's query language: what each form matches, and which conditions are invalid.

import assert from "node:assert/strict";
import test from "node:test";
import { matches, momentOf, parseFilter } from "./filter.ts";

const item = {
  name: "nginx",
  size: 20,
  time: "2026-01-31T08:00:00.000Z",
  labels: ["1", "2"],
  public: true,
  push_time: Date.parse("2026-01-31T08:00:00Z"),
  pull_time: null,
};
const fields = Object.keys(item);

function check(q: string, passes: boolean): void {
  test(`${q} ${passes ? "passes" : "does not pass"}`, () => {
    const filter = parseFilter(q, fields);
    assert.ok(filter.ok, filter.ok ? "" : filter.error);
    assert.equal(matches(filter.value, item), passes);
  });
}

check("", true);
check("name=nginx", true);
check("name=ngin", false);
check("name=~gin", true);
check("name=~x,size=20", true);
check("name=~x,size=21", false);
check("size=[3~100]", true);
check("size=[21~]", false);
check("size=[~20]", true);
check("time=[2026-01-31 07:59:59~2026-01-31 08:00:00]", true);
check("time=[2026-01-31T08:00:01~]", false);
check("time=[2026-01-30~2026-02-01]", true);
check("time=[~2026-01-31T08:30:00+01:00]", false);
check("name={redis nginx}", true);
check("name={redis 'alpine'}", false);
check("labels=(1 2)", true);
check("labels=(1 3)", false);
check("labels={3 1}", true);
check("labels=2", true);
check("name=\\~x", false);
check("name%3Dnginx%2Csize=20", true);
check("name=%7Bredis+nginx%7D", true);
check("name=~GIN", true);
check("name=NGINX", false);
check("Name__icontains=GIN", true);
check("public=True", true);
check("public=0", false);
check("size__gt=20", false);
check("size__gte=20,size__lt=21", true);
check("size__lte=19", false);
check("size=[many~]", false);
check('PushTime=["2026-01-31 07:00:00"~"2026-01-31 09:00:00"]', true);
check("push_time=2026-01-31T08:00:00", true);
check("push_time__lt=2026-01-31T08:00:00", false);
check("pull_time=[~2030-01-01]", false);

test("an invalid time is an error and does not match everything", () => {
  const filter = parseFilter("push_time=[~yesterday]", fields);
  assert.ok(!filter.ok && filter.error.startsWith("invalid time for push_time"));
});

for (const q of [
  "labels=()",
  "name__regex=a",
  "name",
  "=x",
  "name=[1]",
  "name=[~]",
  "name=[1~2~3]",
  "name={a",
  "name=(a",
]) {
  test(`${q} is no condition`, () => {
    const filter = parseFilter(q, fields);
    assert.ok(!filter.ok && filter.error.startsWith("invalid condition in q"));
  });
}

test("a field that the list does not know is named, with those that it knows", () => {
  const filter = parseFilter("colour=red", ["name"]);
  assert.deepEqual(filter, {
    ok: false,
    error: "cannot filter by colour; the supported fields are name",
  });
});

test("a day that there is not is no time", () => {
  assert.equal(momentOf("2026-13-01"), null);
  assert.equal(momentOf("yesterday"), null);
});

test("an impossible date is rejected, not moved into the next month", () => {
  for (const text of ["2026-02-30", "2026-02-29 08:00:00", "2026-04-31T08:00:00Z"]) {
    assert.equal(momentOf(text), null, text);
  }
  assert.equal(momentOf("2028-02-29 08:00"), Date.parse("2028-02-29T08:00:00Z"));
});
