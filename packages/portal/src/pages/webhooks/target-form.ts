// Converts between a webhook target in the API and the values of its form.

import {
  type ApiWebhookTarget,
  type ApiWebhookTargetRequest,
  type WebhookFormat,
  webhookFormatOf,
  webhookFormats,
} from "@sampan/registry/schema";

export const formats = Object.keys(webhookFormats) as WebhookFormat[];

/** The API never returns a credential, so an empty `text` keeps the stored one. */
export interface CredentialValues {
  readonly text: string;
  readonly isStored: boolean;
  readonly isRemoved: boolean;
}

export interface TargetValues {
  readonly address: string;
  /** Null for a new target. */
  readonly storedAddress: string | null;
  readonly format: WebhookFormat;
  readonly verifiesCertificate: boolean;
  readonly secret: CredentialValues;
  readonly authHeader: CredentialValues;
}

export function targetValues(target: Partial<ApiWebhookTarget> = {}): TargetValues {
  const credential = (isStored = false) => ({ text: "", isStored, isRemoved: false });
  return {
    address: target.address ?? "",
    storedAddress: target.address ?? null,
    format: webhookFormatOf(target),
    verifiesCertificate: target.skip_cert_verify !== true,
    secret: credential(target.has_secret),
    authHeader: credential(target.has_auth_header),
  };
}

/** The registry does not send a stored credential to another address. */
export function wouldLose(target: TargetValues, field: "secret" | "authHeader"): boolean {
  const hasMoved = target.address.trim() !== target.storedAddress;
  return hasMoved && target[field].isStored && credentialOf(target[field]) === undefined;
}

function credentialOf({ text, isRemoved }: CredentialValues): string | undefined {
  return isRemoved ? "" : text.trim() || undefined;
}

export function apiTarget(values: TargetValues): ApiWebhookTargetRequest {
  return {
    ...webhookFormats[values.format],
    address: values.address.trim(),
    skip_cert_verify: !values.verifiesCertificate,
    secret: credentialOf(values.secret),
    auth_header: credentialOf(values.authHeader)?.replace(/^authorization:\s*/i, ""),
  };
}

/** The path of a URL often holds a token, so lists show only the host. */
export function hostOf(address: string): string {
  return URL.canParse(address) ? new URL(address).host : address;
}
