import { equal } from "node:assert/strict";
import { test } from "node:test";
import { reportCsv } from "./report-csv.ts";

test("a gap is a row, and no cell can start a formula", () => {
  const cells = {
    "=1+1": "'=1+1",
    "\t@a": "' @a",
    "a;-2": "a;'-2",
    'a\r\n"b",c': 'a ""b"",c',
    "\uff1d1": "'\uff1d1",
  };
  for (const [given, written] of Object.entries(cells)) {
    const report = { vulnerabilities: [], coverage: { covered: false, reasons: [given] } };
    const [, row] = reportCsv([{ repository: "a/b", digest: "d", report }]).split("\r\n");
    equal(row?.replaceAll(',""', ""), `"a/b","d","Not covered","${written}"`);
  }
});
