// Every file of this area that declares a table. operation/tables.test.ts fails if one is missing.

export * as importLedger from "./imports/ledger.store.ts";
