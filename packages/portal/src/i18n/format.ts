// Formats sizes, numbers and times in the user's language.

export interface Formats {
  number(value: number): string;
  /** In binary units, as the command line shows them. */
  bytes(value: number): string;
  duration(ms: number): string;
  /** A configured duration, such as "45 days". It is not rounded. */
  period(ms: number): string;
  /** The local time with its offset, so that it means the same moment in any command. */
  dateTime(time: Date): string;
  /** The same with milliseconds, which tell a change from the state just before it. */
  exactTime(time: Date): string;
  /** For example "3 hours ago". */
  relative(time: Date, now: Date): string;
}

const byteUnits = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
const timeUnits = [
  ["year", 31_536_000_000],
  ["month", 2_592_000_000],
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", 60_000],
  ["second", 1_000],
] as const;

/** Returns `UTC`, `UTC+8` or `UTC-3:30`. The browser's own names, such as CST, can be ambiguous. */
function zoneOf(time: Date): string {
  const offset = -time.getTimezoneOffset();
  if (offset === 0) return "UTC";
  const [hours, minutes] = [Math.floor(Math.abs(offset) / 60), Math.abs(offset) % 60];
  const rest = minutes === 0 ? "" : `:${String(minutes).padStart(2, "0")}`;
  return `UTC${offset < 0 ? "-" : "+"}${hours}${rest}`;
}

export function createFormats(language: string): Formats {
  const numbers = new Intl.NumberFormat(language, { maximumFractionDigits: 1 });
  const dates = new Intl.DateTimeFormat(language, { dateStyle: "medium", timeStyle: "medium" });
  // Commands read "1 day ago", but not "yesterday", which names no moment.
  const relatives = new Intl.RelativeTimeFormat(language, { numeric: "always" });
  const justNow = new Intl.RelativeTimeFormat(language, { numeric: "auto" }).format(0, "second");
  const dateTime = (time: Date) => `${dates.format(time)} ${zoneOf(time)}`;
  const unitOf = (ms: number) => timeUnits.find(([, size]) => Math.abs(ms) >= size) ?? timeUnits[5];
  return {
    number: (value) => numbers.format(value),
    bytes(value) {
      const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), byteUnits.length - 1);
      return `${numbers.format(value / 1024 ** power)} ${byteUnits[power]}`;
    },
    duration(ms) {
      const [unit, size] = unitOf(ms);
      return (ms / size).toLocaleString(language, {
        style: "unit",
        unit,
        maximumFractionDigits: 1,
      });
    },
    period(ms) {
      const [unit, size] = timeUnits.slice(2).find(([, size]) => ms % size === 0) ?? timeUnits[5];
      return (ms / size).toLocaleString(language, { style: "unit", unit, unitDisplay: "long" });
    },
    dateTime,
    exactTime(time) {
      const fraction = String(time.getMilliseconds()).padStart(3, "0");
      return dateTime(time).replace(/:\d\d:\d\d/, `$&.${fraction}`);
    },
    relative(time, now) {
      const ms = time.getTime() - now.getTime();
      const [unit, size] = unitOf(ms);
      // The server's clock may differ from the browser's by some seconds.
      return unit === "second" ? justNow : relatives.format(Math.trunc(ms / size), unit);
    },
  };
}
