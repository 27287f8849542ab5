// Checks that each Harbor operation is served under Harbor's method, path and name.
// permission-matrix.test.ts checks the responses for every kind of caller.

import { deepEqual, equal } from "node:assert/strict";
import test from "node:test";
import { harborFileMissing, readHarborFile } from "./testing/harbor-file.ts";
import { routes } from "./testing/routes.ts";

const file = readHarborFile();
const skip = file === null ? harborFileMissing : false;
const served = routes.filter(({ operation }) => !operation.startsWith("sampan"));

test("every operation served is where Harbor has it", { skip }, () => {
  const wrong = served.filter(({ operation, method, path }) => {
    return file?.operationOf(method, path) !== operation;
  });
  deepEqual(
    wrong.map(({ operation, method, path }) => `${operation}: ${method} ${path}`),
    [],
  );
  equal(new Set(served.map(({ operation }) => operation)).size, served.length, "each once");
  console.log(`operations served: ${served.length} of ${file?.operations.length}`);
});
