import type { MigrationRow } from '@skein/backstage-plugin-common';

export function number(value: number): string {
  return value.toLocaleString('en');
}

export function bytes(value: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, value)) / 10));
  return `${(value / 1024 ** power).toFixed(power === 0 ? 0 : 1)} ${units[power]}`;
}

export function duration(millis: number): string {
  const seconds = Math.round(millis / 1000);
  if (seconds < 1) return '< 1 s';
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86_400)} days`;
}

/** In UTC, as the node's sentences on the same page have it. */
export function time(millis: number): string {
  return new Date(millis).toISOString().replace('T', ' ').replace(/\.\d+/, '');
}

export function date(millis: number): string {
  return time(millis).split(' ')[0];
}

/** A duration to the second, for a clock that runs. */
export function clock(millis: number): string {
  const seconds = Math.max(0, Math.round(millis / 1000));
  if (seconds < 60) return `${seconds} s`;
  const hours = seconds >= 3600 ? `${Math.floor(seconds / 3600)} h ` : '';
  return `${hours}${Math.floor(seconds / 60) % 60} min ${seconds % 60} s`;
}

/** The arguments of `skein` as a line that can be pasted into a shell. */
export function commandLine(words: string[]): string {
  const quoted = words.map(word => (/^[\w./=:,-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`));
  return ['skein', ...quoted].join(' ');
}

/** The rows that the lake holds now, or nothing for a table that is not published. */
export function rowsNow({ rows, rowsNote }: MigrationRow): string | undefined {
  if (typeof rows === 'number') return number(rows);
  return rowsNote ? 'unknown' : undefined;
}

export function sentence(text: string): string {
  return text.endsWith('.') ? text : `${text}.`;
}

/** Shortens references to users of the default namespace to their names. */
export function withNames(text: string): string {
  return text.replace(/\buser:default\//g, '');
}
