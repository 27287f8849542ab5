// Every file that declares a table. tables.test.ts fails if one is missing.

export * as sbom from "../features/sbom/sbom-records.store.ts";
