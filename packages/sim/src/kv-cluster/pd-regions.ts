// Reads the regions and their replicas from PD's HTTP API.

import type { PdMembers } from "./pd-members.ts";
import type { Replica } from "./rule-check.ts";
import { siteOf } from "./sites.ts";

export interface ListedRegion {
  readonly id: number;
  readonly startKey: Buffer;
  /** Null means no upper bound. */
  readonly endKey: Buffer | null;
  readonly replicas: readonly Replica[];
}

interface RegionPage {
  readonly id: number;
  readonly start_key: string;
  readonly end_key: string;
  readonly peers: readonly { readonly store_id: number; readonly role_name: string }[];
  readonly leader: { readonly store_id?: number };
}

export async function listRegions(pd: PdMembers): Promise<readonly ListedRegion[]> {
  const page = await pd.callApi({ method: "GET", path: "/pd/api/v1/regions" });
  const regions: readonly RegionPage[] = JSON.parse(page).regions;
  return regions.map(({ end_key, id, leader, peers, start_key }) => ({
    id,
    startKey: Buffer.from(start_key, "hex"),
    endKey: end_key === "" ? null : Buffer.from(end_key, "hex"),
    replicas: peers.map(({ role_name, store_id: store }): Replica => {
      const asVoter = store === leader.store_id ? "leader" : "follower";
      const role = role_name === "Learner" ? "learner" : asVoter;
      return { store, site: siteOf(`store-${store}`) ?? "", role };
    }),
  }));
}
