// Starts a real PostgreSQL server for tests, in a temporary directory and on a loopback port.

export { findPostgres, postgresMissing } from "./programs.ts";
export { startRelay } from "./relay.ts";
export { type PostgresOptions, startPostgres, type TestPostgres } from "./server.ts";
