// The public API of the event log.

export type { ChainLink, EventBody, LogEvent } from "./event.ts";
export { projectOfEvent } from "./event-index.ts";
export type { ChainCheck, EventPage } from "./log.ts";
export { readEvents, readHead, verifyEvents } from "./log.ts";
export { type EventSearch, type FoundEvents, searchEvents } from "./search.ts";
export { createSequencer, type SequencerOptions } from "./sequencer.ts";
export { chainStart } from "./tables.ts";
