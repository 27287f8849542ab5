// Recognizes the signature of a presigned URL. Pure, and without imports, so that it loads quickly.

const responseHeaders = "response-(cache-control|content-(disposition|type)|expires)";

/**
 * Maps the parameter that marks a signing scheme to the scheme's other parameters. Without that
 * marker, a name such as `policy` or `user_id` may select content.
 */
const schemes: Readonly<Record<string, string>> = {
  // S3, Signature Version 4
  "x-amz-signature":
    "x-amz-(algorithm|checksum-mode|content-sha256|credential|date|expires|region-set|" +
    "s3session-token|security-token|signedheaders|user-agent)|x-id",
  // Google Cloud Storage
  "x-goog-signature": "x-goog-(algorithm|credential|date|expires|signedheaders)",
  // Alibaba OSS
  "x-oss-signature":
    "x-oss-(access-key-id|additional-headers|credential|date|expires|" +
    "security-token|signature-version)",
  // Volcengine TOS
  "x-tos-signature": "x-tos-(algorithm|credential|date|expires|security-token|signedheaders)",
  // Tencent COS
  "q-signature":
    "q-(ak|header-list|key-time|sign-algorithm|sign-time|url-param-list)|x-cos-security-token",
  // CloudFront, Cloud CDN, Huawei OBS, and the older schemes of S3, Google Cloud Storage and OSS
  signature:
    "expires|policy|key-pair-id|hash-algorithm|keyname|urlprefix|(aws|oss)?accesskeyid|" +
    "googleaccessid|(x-amz-|x-obs-)?security-?token|x-obs-date",
  // Azure's shared access signatures, to which GitHub's release assets add `jwt`
  sig: "s([eiprstv]|dd|es|ip|pr|rt|cid|[au]oid|k[estv]|k[ot]id)|rsc[cdt]|jwt",
  // Hugging Face's CDN, beside a CloudFront signature
  "x-xet-cas-uid": "user_id|xip",
};

export interface UrlSignature {
  /** The markers of the schemes that the URL uses. Empty if it is not signed. */
  readonly markers: readonly string[];
  /** The parameters of those schemes, as the URL spells them. */
  readonly params: readonly string[];
}

export function signatureOf(url: URL): UrlSignature {
  if (url.search === "") return { markers: [], params: [] };
  const names = [...new Set(url.searchParams.keys())];
  const present = new Set(names.map((name) => name.toLowerCase()));
  const used = Object.entries(schemes).filter(([marker]) => present.has(marker));
  if (used.length === 0) return { markers: [], params: [] };
  const pattern = new RegExp(`^(${[...used.flat(), responseHeaders].join("|")})$`, "i");
  return {
    markers: used.map(([marker]) => marker),
    params: names.filter((name) => pattern.test(name)),
  };
}
