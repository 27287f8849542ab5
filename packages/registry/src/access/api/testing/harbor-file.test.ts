// Tests that the response checker detects mismatches.

import { deepEqual, equal } from "node:assert/strict";
import test from "node:test";
import {
  type Exchange,
  type HarborFile,
  harborFileMissing,
  readHarborFile,
} from "./harbor-file.ts";

const file = readHarborFile();
const skip = file === null ? harborFileMissing : false;

function check(sentence: string, body: (file: HarborFile) => void): void {
  test(sentence, { skip }, () => (file === null ? undefined : body(file)));
}

interface Given {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
}

function exchange(what: string, { status = 200, headers = {}, body }: Given): Exchange {
  const [method = "", url = ""] = what.split(" ");
  const all = { "content-type": "application/json", "x-request-id": "1", ...headers };
  const text = typeof body === "string" ? body : JSON.stringify(body);
  return { method, url: `/api/v2.0${url}`, status, headers: new Headers(all), text: text ?? "" };
}

check("an operation is found by its method and path, a literal before a parameter", (file) => {
  equal(file.operations.length, 203);
  const idOf = (method: string, url: string) => file.operationOf(method, `/api/v2.0${url}`);
  equal(idOf("GET", "/users/current?page=1"), "getCurrentUserInfo");
  equal(idOf("GET", "/users/17"), "getUser");
  equal(idOf("GET", "/projects/a/repositories/b%252Fc/artifacts"), "listArtifacts");
  equal(idOf("PATCH", "/projects"), null);
});

const label = { id: 1, name: "a", creation_time: "2026-01-02T03:04:05.678Z" };
const total = { "x-total-count": "1" };

check("an answer that fits has no fault", (file) => {
  deepEqual(file.faults(exchange("GET /labels", { headers: total, body: [label] })), []);
  const pong = { headers: { "content-type": "text/plain; charset=utf-8" }, body: "Pong" };
  deepEqual(file.faults(exchange("GET /ping", pong)), []);
  const errors = { errors: [{ code: "FORBIDDEN", message: "no" }] };
  deepEqual(file.faults(exchange("GET /labels", { status: 403, body: errors })), []);
});

const wrong: readonly (readonly [sentence: string, what: string, given: Given, fault: RegExp])[] = [
  ["a status that is not listed", "GET /labels", { status: 204 }, /listLabels has no status 204/i],
  ["a header that is missing", "GET /labels", { body: [] }, /no header X-Total-Count/],
  [
    "a header of another type",
    "GET /labels",
    { headers: { "x-total-count": "many" }, body: [] },
    /X-Total-Count is no integer/,
  ],
  [
    "a field of another type",
    "GET /labels",
    { headers: total, body: [{ ...label, name: 7 }] },
    /\/0\/name must be string/,
  ],
  [
    "a misspelt field",
    "GET /labels",
    { headers: total, body: [{ ...label, colour: "red" }] },
    /colour/,
  ],
  [
    "a time that Go cannot read",
    "GET /labels",
    { headers: total, body: [{ ...label, creation_time: "yesterday" }] },
    /date-time/,
  ],
  [
    "an error in another form",
    "GET /labels",
    { status: 404, body: { message: "no" } },
    /listLabels/i,
  ],
  ["a body where there is none", "DELETE /labels/1", { body: {} }, /must have none/],
];

for (const [sentence, what, given, fault] of wrong) {
  check(`${sentence} is found`, (file) => {
    const faults = file.faults(exchange(what, given)).join("\n");
    equal(fault.test(faults), true, faults);
  });
}
