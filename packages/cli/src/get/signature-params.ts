// The query parameters of presigned URLs, which `dfget` filters by default, as Dragonfly does.

const byService = {
  s3: [
    "X-Amz-Algorithm",
    "X-Amz-Credential",
    "X-Amz-Date",
    "X-Amz-Expires",
    "X-Amz-Security-Token",
    "X-Amz-Signature",
    "X-Amz-SignedHeaders",
    "X-Amz-User-Agent",
  ],
  google: [
    "X-Goog-Algorithm",
    "X-Goog-Credential",
    "X-Goog-Date",
    "X-Goog-Expires",
    "X-Goog-Signature",
    "X-Goog-SignedHeaders",
  ],
  alibaba: ["Expires", "OSSAccessKeyId", "SecurityToken", "Signature"],
  huawei: ["AccessKeyId", "X-Obs-Date", "X-Obs-Security-Token"],
  tencent: [
    "q-ak",
    "q-header-list",
    "q-key-time",
    "q-sign-algorithm",
    "q-sign-time",
    "q-signature",
    "q-url-param-list",
    "x-cos-security-token",
  ],
};

export const signatureParams: readonly string[] = Object.values(byService).flat();
