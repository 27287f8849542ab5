// Reads the voters of all regions from PD in pages, because a large cluster's list fits in no string.

import { type PdResponse, required } from "./pd-api.ts";

const pageRegions = 4_096;

interface RegionsResponse {
  readonly regions: readonly {
    readonly id: number;
    /** In hexadecimal. It is empty for the last region. */
    readonly end_key: string;
    readonly peers: readonly { readonly store_id: number; readonly role_name: string }[];
  }[];
}

export interface Voters {
  readonly region: number;
  readonly stores: readonly number[];
}

/** Returns, for each region, the stores that have a voter. */
export async function listVoters(
  get: (path: string) => Promise<PdResponse>,
): Promise<readonly Voters[]> {
  // A region that merges between two pages is in both.
  const found = new Map<number, Voters>();
  for (let start = ""; ; ) {
    const page = await get(`regions/key?limit=${pageRegions}&key=${start.replace(/../g, "%$&")}`);
    // The PD of an early release has only the whole list.
    const isPaged = page.status === 200;
    const { regions } = JSON.parse(
      required(isPaged ? page : await get("regions")).text,
    ) as RegionsResponse;
    for (const { id, peers } of regions) {
      const voters = peers.filter(({ role_name }) => role_name !== "Learner");
      found.set(id, { region: id, stores: voters.map(({ store_id }) => store_id) });
    }
    start = regions.at(-1)?.end_key ?? "";
    if (!isPaged || start === "") return [...found.values()];
  }
}
