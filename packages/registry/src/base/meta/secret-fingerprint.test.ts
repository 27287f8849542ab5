import { equal } from "node:assert/strict";
import test from "node:test";
import {
  originalFingerprint,
  secretFingerprint,
  withFingerprintOf,
  withNewFingerprint,
} from "./secret-fingerprint.ts";

test("a new fingerprint never repeats, keeps the original and does not lengthen the hash again", () => {
  const plain = "$scrypt$ln=6,r=8,p=1$AAAA$BBBB";
  for (const hash of [plain, withFingerprintOf("imported", plain)]) {
    const once = withNewFingerprint(hash);
    const twice = withNewFingerprint(once);
    equal(new Set([hash, once, twice].map(secretFingerprint)).size, 3);
    equal(originalFingerprint(twice), secretFingerprint(hash));
    equal(twice.length, once.length);
  }
});
