// TiKV's log backup service, from which TiDB learns how far each region has been saved.

import { RegionError } from "./errorpb.ts";
import { bytes, harmless, many, one, string, uint64, type Values } from "./field.ts";
import { message } from "./message.ts";
import { service, stream, unary } from "./service.ts";

const regionIdentity = { id: uint64(1), epochVersion: uint64(2) };
export interface RegionIdentity extends Values<typeof regionIdentity> {}
export const RegionIdentity = message<RegionIdentity>("logbackup.RegionIdentity", regionIdentity);

const regionCheckpoint = {
  err: one(1, RegionError),
  region: one(2, RegionIdentity),
  checkpoint: uint64(3),
};
export interface RegionCheckpoint extends Values<typeof regionCheckpoint> {}
export const RegionCheckpoint = message<RegionCheckpoint>(
  "logbackup.RegionCheckpoint",
  regionCheckpoint,
);

const getLastFlushTSOfRegionRequest = { regions: many(1, RegionIdentity) };
export interface GetLastFlushTSOfRegionRequest
  extends Values<typeof getLastFlushTSOfRegionRequest> {}
export const GetLastFlushTSOfRegionRequest = message<GetLastFlushTSOfRegionRequest>(
  "logbackup.GetLastFlushTSOfRegionRequest",
  getLastFlushTSOfRegionRequest,
);

const getLastFlushTSOfRegionResponse = { checkpoints: many(1, RegionCheckpoint) };
export interface GetLastFlushTSOfRegionResponse
  extends Values<typeof getLastFlushTSOfRegionResponse> {}
export const GetLastFlushTSOfRegionResponse = message<GetLastFlushTSOfRegionResponse>(
  "logbackup.GetLastFlushTSOfRegionResponse",
  getLastFlushTSOfRegionResponse,
);

/** The keys are region keys. */
const flushEvent = { startKey: bytes(1), endKey: bytes(2), checkpoint: uint64(3) };
export interface FlushEvent extends Values<typeof flushEvent> {}
export const FlushEvent = message<FlushEvent>("logbackup.FlushEvent", flushEvent);

const subscribeFlushEventRequest = { clientId: harmless(string(1), "It only labels logs.") };
export interface SubscribeFlushEventRequest extends Values<typeof subscribeFlushEventRequest> {}
export const SubscribeFlushEventRequest = message<SubscribeFlushEventRequest>(
  "logbackup.SubscribeFlushEventRequest",
  subscribeFlushEventRequest,
);

const subscribeFlushEventResponse = { events: many(1, FlushEvent) };
export interface SubscribeFlushEventResponse extends Values<typeof subscribeFlushEventResponse> {}
export const SubscribeFlushEventResponse = message<SubscribeFlushEventResponse>(
  "logbackup.SubscribeFlushEventResponse",
  subscribeFlushEventResponse,
);

export const LogBackup = service("logbackup.LogBackup", {
  GetLastFlushTSOfRegion: unary(GetLastFlushTSOfRegionRequest, GetLastFlushTSOfRegionResponse),
  /** The client sends one request, and the server streams. */
  SubscribeFlushEvent: stream(SubscribeFlushEventRequest, SubscribeFlushEventResponse),
});
