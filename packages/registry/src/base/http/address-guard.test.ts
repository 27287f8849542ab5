// These tests only classify addresses. Nothing is resolved or contacted.

import { deepEqual } from "node:assert/strict";
import test from "node:test";
import { createAddressGuard, mayBeReachable } from "./address-guard.ts";

const words = (text: string): string[] => text.trim().split(/\s+/);

test("only public addresses are allowed by default, in every notation", () => {
  const mayReach = createAddressGuard([]);
  const refused = words(`
    0.0.0.0 10.1.2.3 100.100.100.200 127.0.0.1 168.63.129.16 169.254.169.254 172.31.255.255
    192.0.0.192 192.168.0.1 198.19.0.1 224.0.0.1 255.255.255.255
    :: ::1 fe80::1 fe80::1%eth0 fd00:ec2::254 fec0::1 ff02::1 2001:db8::1 2001::1
    ::ffff:127.0.0.1 ::ffff:7f00:1 0:0:0:0:0:FFFF:A9FE:A9FE ::ffff:0:0 ::127.0.0.1 ::ffff:0:a00:1
    64:ff9b::10.0.0.1 64:ff9b::a9fe:a9fe 64:ff9b::1 64:ff9b:: 64:ff9b:1::808:808 2002:7f00:1::
    localhost 127.1`);
  deepEqual(refused.filter(mayReach), []);
  const allowed = words("8.8.8.8 172.32.0.1 2606:4700::1 ::ffff:8.8.8.8 64:ff9b::808:808");
  deepEqual(allowed.filter(mayReach), allowed);
});

test("an allowed network opens only its own addresses", () => {
  const mayReach = createAddressGuard([
    { address: "10.1.0.0", bits: 16, family: "ipv4" },
    { address: "::", bits: 0, family: "ipv6" },
  ]);
  const allowed = words("10.1.2.3 ::ffff:10.1.2.3 fd00::1");
  const refused = words("10.2.0.1 127.0.0.1 ::ffff:127.0.0.1 64:ff9b::7f00:1");
  deepEqual([...allowed, ...refused].filter(mayReach), allowed);
});

test("a URL is refused early if it spells a refused address", () => {
  const mayReach = createAddressGuard([]);
  const hosts = words("2130706433 0x7f.1 017700000001 [::ffff:127.0.0.1] LOCALHOST. ci.example");
  const passed = hosts.filter((host) => mayBeReachable(`http://${host}/`, mayReach));
  deepEqual(passed, ["ci.example"]);
});
