// The node:test reporter of a test process. It writes messages for run-files.ts into the process's
// output, so that they stay in order with what the tests print.

import type { TestEvent } from "node:test/reporters";

export type Message =
  | { readonly type: "pass" }
  | { readonly type: "skip"; readonly name: string; readonly reason: string }
  | { readonly type: "fail"; readonly name: string; readonly error: string }
  /** All tests of the file have ended. After its last file, the process exits. */
  | { readonly type: "end"; readonly cpuSeconds: number; readonly isLast: boolean };

export const messagePrefix = "\u001etest-process ";
/** The tests that test-process.ts adds around those of each file. Only a failure of the first counts. */
export const firstTest = "the file loads";
export const lastTest = "all tests of the file end";

export function encodeMessage(message: Message): string {
  return `${messagePrefix}${JSON.stringify(message)}\n`;
}

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  for await (const { type, data } of events) {
    if (type === "test:fail" && data.name !== lastTest) {
      const cause = data.details.error.cause ?? data.details.error;
      yield encodeMessage({ type: "fail", name: data.name, error: String(cause.stack ?? cause) });
    } else if (type === "test:pass" && data.skip !== undefined) {
      const reason = typeof data.skip === "string" && data.skip ? data.skip : "no reason is given";
      yield encodeMessage({ type: "skip", name: data.name, reason });
    } else if (type === "test:pass" && data.name !== firstTest && data.name !== lastTest) {
      yield encodeMessage({ type: "pass" });
    }
  }
}
