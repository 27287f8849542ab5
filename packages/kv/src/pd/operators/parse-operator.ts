// Reads the body of pd-ctl's `operator add` for the operators that change one region.

import { err, ok, type Result } from "@sampan/env";
import {
  currentGoal,
  type Region,
  type RegionGoal,
  type StoreId,
  withPeerMoved,
} from "../../core/index.ts";
import type { SplitPlan } from "./operators.ts";

type Body = Readonly<Record<string, unknown>>;
type Parser = (body: Body, region: Region) => Result<RegionGoal | SplitPlan, string>;

export const operatorParsers: Readonly<Record<string, Parser>> = {
  "transfer-leader": (body, region) => {
    const goal = currentGoal(region);
    const leader = goal.voters.find((id) => id === body["to_store_id"]);
    if (leader === undefined) return err(`"to_store_id" must have a voter of region ${region.id}`);
    return ok({ ...goal, leader });
  },
  "transfer-peer": (body, region) => {
    const from = oldStore(body, "from_store_id", region);
    if (!from.ok) return from;
    const to = newStore(body, "to_store_id", region);
    return to.ok ? ok(withPeerMoved(currentGoal(region), from.value, to.value)) : to;
  },
  "transfer-region": transferRegion,
  "add-peer": (body, region) => addTo("voters", body, region),
  "add-learner": (body, region) => addTo("learners", body, region),
  "remove-peer": (body, region) => {
    const store = oldStore(body, "store_id", region);
    if (!store.ok) return store;
    const { learners, voters } = currentGoal(region);
    const stays = (id: StoreId) => id !== store.value;
    if (!voters.some(stays)) return err(`cannot remove the only voter of region ${region.id}`);
    return ok({ voters: voters.filter(stays), learners: learners.filter(stays), leader: null });
  },
  "split-region": splitRegion,
};

function oldStore(body: Body, field: string, { id, peers }: Region): Result<StoreId, string> {
  const peer = peers.find(({ storeId }) => storeId === body[field]);
  return peer === undefined ? err(`"${field}" must have a peer of region ${id}`) : ok(peer.storeId);
}

function newStore(body: Body, field: string, region: Region): Result<StoreId, string> {
  const store = body[field];
  if (typeof store === "number" && !oldStore(body, field, region).ok) return ok(store);
  return err(`"${field}" must be a store without a peer of region ${region.id}`);
}

function addTo(
  role: "voters" | "learners",
  body: Body,
  region: Region,
): Result<RegionGoal, string> {
  const store = newStore(body, "store_id", region);
  const goal = currentGoal(region);
  return store.ok ? ok({ ...goal, [role]: [...goal[role], store.value] }) : store;
}

function transferRegion(body: Body): Result<RegionGoal, string> {
  const ids = body["to_store_ids"];
  const roles = body["peer_roles"] ?? [];
  if (!Array.isArray(ids) || !ids.every(Number.isSafeInteger) || new Set(ids).size < ids.length) {
    return err('"to_store_ids" must be a list of different store IDs');
  }
  const isRole = (role: unknown) => /^(leader|voter|follower|learner)$/.test(`${role}`);
  if (!Array.isArray(roles) || !roles.every(isRole) || ![0, ids.length].includes(roles.length)) {
    return err('"peer_roles" must have leader, voter, follower or learner for each store');
  }
  const voters = ids.filter((_, at) => roles[at] !== "learner");
  const leaders = ids.filter((_, at) => roles[at] === "leader");
  if (voters.length === 0 || leaders.length > 1) {
    return err("a region needs at least one voter, and has only one leader");
  }
  const learners = ids.filter((id) => !voters.includes(id));
  // A follower must not lead, so one of the others does.
  const other = roles.includes("follower") ? ids[roles.indexOf("voter")] : null;
  return ok({ voters, learners, leader: leaders[0] ?? other ?? null });
}

function splitRegion({ keys, policy }: Body, region: Region): Result<SplitPlan, string> {
  if (policy === "scan" || policy === "approximate") return ok({ type: "split", keys: [] });
  if (policy !== "usekey") return err('"policy" must be scan, approximate or usekey');
  const isHex = (key: unknown) => typeof key === "string" && /^([0-9a-f]{2})+$/i.test(key);
  if (!Array.isArray(keys) || keys.length === 0 || !keys.every(isHex)) {
    return err('"keys" must be a list of hexadecimal region keys');
  }
  const decoded = keys.map((key) => Buffer.from(key, "hex"));
  const { endKey, id, startKey } = region;
  const isInside = (key: Buffer) =>
    key.compare(startKey) > 0 && (endKey === null || key.compare(endKey) < 0);
  if (!decoded.every(isInside)) return err(`"keys" must lie inside region ${id}`);
  return ok({ type: "split", keys: decoded });
}
