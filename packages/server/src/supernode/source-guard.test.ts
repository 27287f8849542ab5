import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { fileAddressGuard } from "./file-address-guard.ts";

const loopback = ["127.0.0.1", "127.9.9.9", "0.0.0.0", "::1", "::", "::ffff:127.0.0.1"];
const addresses = ["10.0.0.1", "2001:db8::1", ...loopback, "169.254.169.254"];

test("a supernode reads files from loopback only if it is local or the host is listed", () => {
  const allowed = (host: string, sources: string[] | null) => {
    return addresses.filter(fileAddressGuard({ host, port: 8002 }, sources));
  };
  deepEqual(allowed("0.0.0.0", null), addresses.slice(0, 2));
  deepEqual(allowed("10.0.0.2", ["files.example"]), addresses.slice(0, 2));
  deepEqual(allowed("127.0.0.1", null), addresses.slice(0, -1));
  deepEqual(allowed("0.0.0.0", ["localhost:8000"]), addresses.slice(0, -1));
});
