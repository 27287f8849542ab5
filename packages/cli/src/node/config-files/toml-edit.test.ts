// An edit keeps every other byte, however the file spells its tables.

import { deepEqual, equal, throws } from "node:assert/strict";
import { test } from "node:test";
import { TomlEditor } from "./toml-edit.ts";

const mark = "# set by sampan";

function edited(text: string, edit: (file: TomlEditor) => void): string {
  const file = new TomlEditor("test.toml", text);
  edit(file);
  return file.text;
}

test("a value is set in the form that the file has", () => {
  const added = `c = "new" ${mark}`;
  const cases = [
    ["", `[a.b] ${mark}\n${added}\n`],
    ["x = 1", `x = 1\n\n[a.b] ${mark}\n${added}\n`],
    ["[a.b] # b\nx = 1 # x\n\n[d]\n", `[a.b] # b\nx = 1 # x\n${added}\n\n[d]\n`],
    ["\xef\xbb\xbf[ 'a' . \"b\" ]\r\n", `\xef\xbb\xbf[ 'a' . "b" ]\r\n${added}\r\n`],
    ["[a.b]\n\tc='old' # caf\xe9\n", `[a.b]\n\tc="new" # caf\xe9 ${mark}; was 'old'\n`],
    ["a.b.c = 'new'", "a.b.c = 'new'"],
    ["[a]\nb.x = 1\n", `[a]\nb.x = 1\nb.${added}\n`],
    ["a.b.x = 1\n", `a.b.${added}\na.b.x = 1\n`],
    ["[a]\nb = {}\n", '[a]\nb = { c = "new" }\n'],
    ["a = {x = 1}\n", 'a = { b.c = "new",x = 1}\n'],
    ['a.b = {c = "", x = "#}"}\n', `a.b = {c = "new", x = "#}"} ${mark}; was ""\n`],
  ] as const;
  for (const [before, after] of cases) {
    equal(
      edited(before, (file) => file.set(["a", "b", "c"], "new")),
      after,
    );
  }
});

test("text that only looks like the table is left alone", () => {
  const text = `# [a]
x = """
[a]
b = \\"""
""""
y = [ # ]
  ['[a]'], 1979-05-27 07:32:00,
]
z = '''
[a]'''
`;
  equal(
    edited(text, (file) => file.set(["a", "b"], true)),
    `${text}\n[a] ${mark}\nb = true ${mark}\n`,
  );
});

test("a table is inserted at its position in either form of an array", () => {
  const forms = [
    "[[a.m]]\nn = 1\n[a.m.h]\n\n# Two\n[[a.m]]\nn = 2\n[z]",
    "a.m = [{n = 1}, {n = 2},]",
  ];
  for (const text of [...forms, "a = { m = [\n{n = 1}, # one\n{n = 2}] }"]) {
    for (const index of [0, 1, 2]) {
      const file = new TomlEditor("test.toml", text);
      file.insert(["a", "m"], index, { n: 9, h: { "x.y": "z" } });
      const numbers = (file.get(["a", "m"]) as { n: number }[]).map(({ n }) => n);
      deepEqual(numbers, [1, 2].toSpliced(index, 0, 9));
      equal(file.text.includes("# Two\n[[a.m]]\nn = 2"), text === forms[0]);
    }
  }
  equal(
    edited("a.m = []", (file) => file.insert(["a", "m"], 0, { n: 9 })),
    "a.m = [{ n = 9 }]",
  );
});

test("a setting of the wrong type is reported", () => {
  for (const text of ["a = 1", "[[a]]", "[a.b]"]) {
    throws(() => edited(text, (file) => file.set(["a", "b"], 1)), /cannot set a\.b in test\.toml/);
  }
  throws(() => edited("[a.m]\nn = 1", (file) => file.insert(["a", "m"], 0, {})), /wrong type/);
});
