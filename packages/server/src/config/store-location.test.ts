import { equal } from "node:assert/strict";
import { test } from "node:test";
import { formatStoreLocation, storeLocation } from "./store-location.ts";

test("a metadata location is the data directory, or a cluster with or without keyspace", () => {
  const check = (text: string, expected: string | null): void => {
    const parsed = storeLocation.parse(text);
    const said = parsed.ok ? parsed.value && formatStoreLocation(parsed.value) : parsed.error;
    equal(said, expected, text);
  };
  check("embedded", null);
  check("tikv://127.0.0.1:2379", "tikv://127.0.0.1:2379");
  check("tikv://pd1:2379, pd2:2379,[::1]:2379/", "tikv://pd1:2379,pd2:2379,[::1]:2379");
  check("tikv://pd:2379/DEFAULT", "tikv://pd:2379/DEFAULT");
  check("pd:2379", "is not a metadata store location");
  check("tikv://", "is not a metadata store location");
  check("tikv://pd", 'contains "pd", which has no port');
  check("tikv://:2379", 'contains ":2379", which has no host');
  check("tikv://pd:2379/a b", "has an invalid keyspace name");
});
