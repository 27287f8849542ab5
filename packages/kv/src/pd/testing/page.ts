// Calls PD's HTTP API in process, for tests.

import type { LocalPlacementDriver } from "../pd.ts";

/** `request` is the method and the path after `/pd/api/v1/`. Returns the status and the JSON value. */
export async function page(
  pd: LocalPlacementDriver,
  request: string,
  json?: unknown,
  caller = "",
): Promise<readonly [status: number, value: unknown]> {
  const [method = "", rest] = request.split(" ");
  const sent = { method, path: `/pd/api/v1/${rest}`, body: JSON.stringify(json) ?? "" };
  const { body, status } = await pd.page({ ...sent, caller });
  return [status, JSON.parse(body)];
}
