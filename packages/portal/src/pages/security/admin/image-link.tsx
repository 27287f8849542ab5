// Links to an image's vulnerabilities from a list that spans repositories.

import { Anchor, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { ShortDigest } from "../../../components/values.tsx";
import { artifactLink } from "../../../links.ts";

export interface ImageLinkProps {
  readonly repository: string;
  readonly digest: string;
  readonly tags?: readonly string[];
}

export function ImageLink({ repository, digest, tags = [] }: ImageLinkProps): ReactNode {
  return (
    <>
      <Anchor
        component={Link}
        to={`${artifactLink(repository, digest)}?tab=vulnerabilities`}
        fw={500}
        className="wrap-anywhere"
      >
        {repository}
      </Anchor>
      <Text size="xs" c="dimmed" lineClamp={1} miw={100} maw={240} className="wrap-anywhere">
        <ShortDigest digest={digest} />
        {tags.length > 0 && ` · ${tags.join(", ")}`}
      </Text>
    </>
  );
}
