import { deepEqual, equal } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { curlOf, outlineOf, type Parameter, sampleOf, urlOf } from "./operations.ts";

test("a value cannot lead a request to another path", () => {
  const parameters: Parameter[] = [
    { name: "project", in: "path", required: true, schema: {} },
    { name: "repository", in: "path", required: true, schema: {} },
    { name: "q", in: "query", required: false, schema: {} },
  ];
  const url = (...values: string[]) =>
    urlOf({ path: "/{project}/{repository}", parameters }, values);
  equal(url(" a/b?$& ", "x/y%252Fz", "n=~a&b"), "/a%2Fb%3F%24%26/x%252Fy%252Fz?q=n%3D%7Ea%26b");
  equal(url("", ".."), "/PROJECT/REPOSITORY");
});

test("a shell passes the curl command's text on unchanged", () => {
  const body = `{"name": "it's $HOME"}`;
  const command = curlOf({ method: "PUT", url: "/a?b=1&c=2", body }, "http://host", "robot$ci");
  const words = execFileSync("sh", ["-c", `printf '%s|' ${command}`], { encoding: "utf8" });
  equal(
    words,
    `curl|-u|robot$ci|-X|PUT|http://host/a?b=1&c=2|-H|Content-Type: application/json|--data-raw|${body}|`,
  );
});

test("a sample has the required fields, and an outline all", () => {
  const properties = { level: { enum: ["a", "b"] }, ids: { items: { type: "integer" } } };
  deepEqual(sampleOf({ required: ["level"], properties }), { level: "a" });
  equal(
    outlineOf({ required: ["level"], properties }),
    '{\n  level: "a" | "b"\n  ids?: Array<integer>\n}',
  );
});
