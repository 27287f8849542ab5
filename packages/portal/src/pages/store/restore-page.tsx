// /admin/store/restore: the times that each backup of the cluster can restore, and the command that does it.

import "./store.css";
import { Alert, Anchor, Badge, Group, Paper, Stack, Text } from "@mantine/core";
import type { ApiKvBackup } from "@sampan/registry/schema";
import { History } from "lucide-react";
import { type MouseEvent, type ReactNode, useState } from "react";
import { Link } from "react-router";
import { consolePart } from "../../api/console.ts";
import { CopyLine } from "../../components/code.tsx";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { useFormats } from "../../components/values.tsx";
import { TimeInput } from "../system/time-input.tsx";
import { backupCommand, pdUrlOf, restoreCommand } from "./commands.ts";
import { useText } from "./restore-messages.ts";
import { OnlyInCluster, useStoreState } from "./store-layout.tsx";
import { Command } from "./store-values.tsx";
import { useView, Viewed } from "./view.tsx";

const logColors = {
  running: "green",
  paused: "yellow",
  failing: "red",
  stopped: "red",
  broken: "red",
};
const minuteMs = 60_000;

export function RestorePage(): ReactNode {
  return (
    <OnlyInCluster>
      <Backups />
    </OnlyInCluster>
  );
}

function Backups(): ReactNode {
  const t = useText();
  const pdUrl = pdUrlOf(useStoreState().status.data?.cluster);
  const none = (
    <Paper withBorder>
      <EmptyState icon={History} title={t("none")} hint={t("noneHint")}>
        <CopyLine text={backupCommand(pdUrl)} />
      </EmptyState>
    </Paper>
  );
  return (
    <Stack gap="lg">
      <Viewed view={useView("GET /system/kv/restore-times", { pollMs: 10_000 })}>
        {({ backups }) =>
          backups.length === 0
            ? none
            : backups.map((backup, at) => (
                <Backup
                  key={`${backup.kind} ${backup.name ?? at}`}
                  backup={backup}
                  number={at + 1}
                />
              ))
        }
      </Viewed>
      {consolePart === null && (
        <Anchor component={Link} to="/admin/backups" fz="sm">
          {t("registryBackups")}
        </Anchor>
      )}
    </Stack>
  );
}

function Backup({ backup, number }: { backup: ApiKvBackup; number: number }): ReactNode {
  const t = useText();
  const { dateTime, duration } = useFormats();
  const { kind, name, ranges, full_backups, listed_time, log } = backup;
  const [time, setTime] = useState("");
  const timeMs = time === "" ? null : Date.parse(time);
  const isRestorable =
    timeMs === null ||
    ranges.some(({ from, to }) => Date.parse(from) <= timeMs && timeMs <= Date.parse(to));
  const shown = (iso: string) => dateTime(new Date(iso));
  const newest = full_backups.at(-1);
  const notes = [
    log &&
      t("checkpoint", { time: shown(log.checkpoint_time), lag: duration(log.lag_seconds * 1000) }),
    listed_time && t("listed", { time: shown(listed_time) }),
    kind === "br" && t("brHint"),
  ];
  const isEmpty = ranges.length === 0 && newest === undefined;
  return (
    <Section
      title={t(kind, { number })}
      description={<span className="wrap-anywhere">{name}</span>}
      actions={log && <Badge color={logColors[log.state]}>{t(log.state)}</Badge>}
    >
      <Stack>
        {log?.error && (
          <Alert color="red" className="wrap-anywhere">
            {log.error}
          </Alert>
        )}
        {isEmpty ? (
          <Text size="sm">{t("nothing")}</Text>
        ) : (
          <TimeLine backup={backup} timeMs={timeMs} onPick={setTime} />
        )}
        <Stack gap={4} fz="sm">
          {ranges.toReversed().map(({ from, to }) => (
            <Group key={from} gap="xs" wrap="nowrap">
              <span className="time-line-range" />
              {t("period", { from: shown(from), to: shown(to) })}
            </Group>
          ))}
          {newest && (
            <Group gap="xs" wrap="nowrap">
              <span className="time-line-full" />
              {t("fullBackups", { count: full_backups.length, time: shown(newest) })}
            </Group>
          )}
          <Text size="sm" c="dimmed">
            {notes.filter(Boolean).join(" ")}
          </Text>
        </Stack>
        {ranges.length > 0 && (
          <TimeInput
            label={t("time")}
            description={t("timeHint")}
            maw={420}
            value={time}
            error={!isRestorable && t("notRestorable")}
            onChange={setTime}
          />
        )}
        {!isEmpty && isRestorable && (
          <Command label={t("command")} text={restoreCommand(backup, timeMs)} />
        )}
      </Stack>
    </Section>
  );
}

interface TimeLineProps {
  readonly backup: ApiKvBackup;
  readonly timeMs: number | null;
  readonly onPick: (iso: string) => void;
}

/** It runs up to now, so that an old backup stands out. The text below it has the same facts. */
function TimeLine({ backup: { ranges, full_backups }, timeMs, onPick }: TimeLineProps): ReactNode {
  const { dateTime } = useFormats();
  const known = [...ranges.flatMap(({ from, to }) => [from, to]), ...full_backups].map(Date.parse);
  const endMs = Math.max(Date.now(), ...known);
  const startMs = Math.min(endMs - minuteMs, ...known);
  const place = (ms: number) => (100 * (ms - startMs)) / (endMs - startMs);
  const pick = ({ currentTarget, clientX }: MouseEvent): void => {
    const { left, width } = currentTarget.getBoundingClientRect();
    const pickedMs = startMs + ((clientX - left) / width) * (endMs - startMs);
    // The input shows whole minutes, and the command must have the same time.
    onPick(new Date(Math.round(pickedMs / minuteMs) * minuteMs).toISOString());
  };
  return (
    <div aria-hidden>
      <div className="time-line" aria-hidden onClick={ranges.length > 0 ? pick : undefined}>
        {ranges.map(({ from, to }) => {
          const [left, right] = [place(Date.parse(from)), place(Date.parse(to))];
          const style = { left: `${left}%`, width: `${right - left}%` };
          return <span key={from} className="time-line-range" style={style} />;
        })}
        {full_backups.map((time) => (
          <span
            key={time}
            className="time-line-full"
            title={dateTime(new Date(time))}
            style={{ left: `${place(Date.parse(time))}%` }}
          />
        ))}
        {timeMs !== null && timeMs >= startMs && timeMs <= endMs && (
          <span className="time-line-choice" style={{ left: `${place(timeMs)}%` }} />
        )}
      </div>
      <Group justify="space-between" fz="xs" c="dimmed" mt={4} wrap="nowrap">
        <span>{dateTime(new Date(startMs))}</span>
        <span>{dateTime(new Date(endMs))}</span>
      </Group>
    </div>
  );
}
