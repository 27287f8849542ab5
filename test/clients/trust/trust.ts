// Signing: cosign, notation-go and Sampan sign images, and podman and containerd pull them through
// the signature gate. The gate is on before the first image is pushed.

import { rejects } from "node:assert/strict";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../harness/command.ts";
import type { Bench, Check, Client } from "../client.ts";
import { authorityNeeds } from "../registry/authority.ts";
import { containerdNeeds } from "../registry/containerd.ts";
import { podman } from "../registry/podman.ts";
import { sampanProgram, startSampan } from "../registry/registry-under-test.ts";
import {
  type Cosign,
  cosignForms,
  type KeyFiles,
  keylessIdentity,
  keylessIssuer,
  startCosign,
} from "./cosign.ts";
import { type Images, prepareImages } from "./images.ts";
import { createNotationSigner, envelopeTypes, signerSubject } from "./notation.ts";
import { signingNeeds } from "./tools.ts";

export const trust: Client = {
  name: "trust",
  needs: [
    ...podman.needs,
    ...containerdNeeds,
    ...authorityNeeds,
    { command: "skopeo", packages: ["skopeo"] },
    ...signingNeeds,
  ],
  needsRoot: true,
  onlyWay: "http",
  mayBeMissing: true,
  prepare,
};

/** The reasons in the gate's message. */
const unsigned = /unsigned/;
const unknownSigner = /unknown signer/;
const onlyAttestation = /attestation/;

interface Fixture {
  readonly bench: Bench;
  readonly images: Images;
  readonly cosign: Cosign;
  /** Runs the `sampan` command as the administrator, in the client's folder. */
  sampan(...args: string[]): Promise<string>;
}

async function prepare(given: Bench): Promise<readonly Check[]> {
  // A registry of its own, because its gate would affect the other clients.
  const folder = join(given.folder, "registry");
  await mkdir(folder);
  const registry = await startSampan(folder);
  given.atEnd(registry.stop);
  const bench = { ...given, registry };
  const cosign = await startCosign(bench);
  const environment = {
    SAMPAN_URL: `http://${registry.host}`,
    SAMPAN_PASSWORD: registry.password,
    ...cosign.secrets,
  };
  const fixture: Fixture = {
    bench,
    images: await prepareImages(bench),
    cosign,
    sampan: (...args) =>
      run(process.execPath, [sampanProgram(), ...args], { environment, directory: bench.folder }),
  };
  const trusted = await cosign.generateKeys("trusted");
  const stranger = await cosign.generateKeys("stranger");
  const project = registry.publicProject;
  const keys = { project, trusted, stranger };
  await fixture.sampan("trust", "add", "release", "--project", project, "--key", trusted.publicKey);
  await fixture.sampan("project", "policy", project, "--require-cosign");
  return [
    ...keyChecks(fixture, keys),
    ...keylessChecks(fixture, project),
    ...commandChecks(fixture, keys),
    removalCheck(fixture, keys),
    ...(await notationChecks(fixture)),
  ];
}

interface Keys {
  /** A project that requires a cosign signature. */
  readonly project: string;
  /** The key of the project's signer `release`. */
  readonly trusted: KeyFiles;
  readonly stranger: KeyFiles;
}

function keyChecks({ images, cosign }: Fixture, { project, trusted, stranger }: Keys): Check[] {
  return [
    {
      name: "refuses an unsigned image",
      run: async () => images.expectRefused(await images.push(project), unsigned),
    },
    {
      name: "refuses an image that has only an attestation by the trusted key",
      run: async () => {
        const image = await images.push(project);
        await cosign.attest(image.pinned, trusted);
        await images.expectRefused(image, onlyAttestation);
      },
    },
    ...cosignForms.map((form) => ({
      name: `refuses a cosign ${form} by an unknown key, and accepts one by the trusted key`,
      run: async () => {
        const image = await images.push(project);
        await cosign.sign(image.pinned, form, stranger);
        await images.expectRefused(image, unknownSigner);
        await cosign.sign(image.pinned, form, trusted);
        await images.expectPulled(image);
      },
    })),
  ];
}

function keylessChecks({ images, cosign, sampan }: Fixture, project: string): Check[] {
  const issuer = ["--issuer", keylessIssuer, "--trusted-root", cosign.trustedRoot];
  const add = (name: string, identity: string) =>
    sampan("trust", "add", name, "--project", project, "--identity", identity, ...issuer);
  return [
    {
      name: "refuses a keyless signature until its exact identity is trusted",
      run: async () => {
        await add("prefix", keylessIdentity.slice(0, -1));
        const image = await images.push(project);
        await cosign.signKeyless(image.pinned, "bundle");
        await images.expectRefused(image, unknownSigner);
        await add("workflow", keylessIdentity);
        await images.expectPulled(image);
      },
    },
    ...cosignForms.map((form) => ({
      name: `accepts a keyless cosign ${form}`,
      run: async () => {
        const image = await images.push(project);
        await cosign.signKeyless(image.pinned, form);
        await images.expectPulled(image);
      },
    })),
  ];
}

/** `sampan trust keygen`, `sampan artifact sign` and `sampan artifact verify` against cosign. */
function commandChecks(fixture: Fixture, { project, trusted, stranger }: Keys): Check[] {
  const { bench, images, cosign, sampan } = fixture;
  const sign = (reference: string, { privateKey }: KeyFiles) =>
    sampan("artifact", "sign", reference, "--key", privateKey);
  const verify = (reference: string, { publicKey }: KeyFiles) =>
    sampan("artifact", "verify", reference, "--key", publicKey);
  return [
    {
      name: "signs with cosign's encrypted key, and cosign and the gate accept the signature",
      run: async () => {
        const image = await images.push(project);
        await sign(image.tagged, trusted);
        await cosign.verify(image.tagged, trusted);
        await rejects(cosign.verify(image.tagged, stranger), /failed to verify signature/);
        await images.expectPulled(image);
      },
    },
    {
      name: "generates a key pair that cosign signs and verifies with",
      run: async () => {
        await sampan("trust", "keygen");
        const at = (name: string) => join(bench.folder, name);
        const generated = { privateKey: at("cosign.key"), publicKey: at("cosign.pub") };
        const image = await images.push(project);
        await cosign.sign(image.pinned, "bundle", generated);
        await cosign.verify(image.pinned, generated);
      },
    },
    ...cosignForms.map((form) => ({
      name: `verifies a cosign ${form} with the right key only`,
      run: async () => {
        const image = await images.push(project);
        await cosign.sign(image.pinned, form, trusted);
        await verify(image.tagged, trusted);
        await rejects(verify(image.tagged, stranger), unknownSigner);
      },
    })),
  ];
}

function removalCheck({ images, cosign, sampan }: Fixture, { project, trusted }: Keys): Check {
  return {
    name: "refuses a signed image after its signer is removed",
    run: async () => {
      const image = await images.push(project);
      await cosign.sign(image.pinned, "bundle", trusted);
      await images.expectPulled(image);
      await sampan("trust", "remove", "release", "--project", project);
      await images.waitUntilRefused(image);
      await images.expectRefused(image, unknownSigner);
    },
  };
}

async function notationChecks({ bench, images, sampan }: Fixture): Promise<Check[]> {
  const project = "notary";
  const trusted = await createNotationSigner(bench, "notation-trusted");
  const stranger = await createNotationSigner(bench, "notation-stranger");
  const signer = ["--certificate", trusted.root, "--subject", signerSubject];
  await sampan("project", "create", project);
  await sampan("trust", "add", "release", "--project", project, ...signer);
  await sampan("project", "policy", project, "--require-notation");
  return envelopeTypes.map((type) => ({
    name: `accepts a notation ${type.toUpperCase()} signature only under the trusted root`,
    run: async () => {
      const image = await images.push(project);
      await images.expectRefused(image, unsigned);
      await stranger.sign(image.pinned, type);
      await images.expectRefused(image, unknownSigner);
      await trusted.sign(image.pinned, type);
      await images.expectPulled(image);
    },
  }));
}
