// Recognises Helm charts by their media types.

export const helmTypePrefix = "application/vnd.cncf.helm.";
