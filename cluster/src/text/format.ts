/** Formats counts, lists, durations and sizes for user-visible text. */

const numbers = ['no', 'one', 'two', 'three', 'four', 'five', 'six', 'seven', 'eight', 'nine', 'ten']
const maxListedNames = 4

/** `no`, `one`, …, `ten`, `11` */
export function inWords(count: number): string {
  return numbers[count] ?? String(count)
}

/** `n1`, `n1 and n2`, `n1, n2 and n3`, `n1, n2, n3 and 5 more` */
export function listed(names: readonly string[]): string {
  const shown = names.length > maxListedNames ? names.slice(0, maxListedNames - 1) : names
  const rest = names.length - shown.length
  const parts = rest > 0 ? [...shown, `${rest} more`] : shown
  return parts.length < 2 ? (parts[0] ?? '') : `${parts.slice(0, -1).join(', ')} and ${parts.at(-1)}`
}

/** `1 slot`, `2 slots` */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

export function are(count: number): string {
  return count === 1 ? 'is' : 'are'
}

export function have(count: number): string {
  return count === 1 ? 'has' : 'have'
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

/** `340 ms`, `1.2 s`, `2.5 min`, `25.0 h` */
export function duration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`
  const [unit, name] = ms < 120_000 ? [1000, 's'] : ms < 7_200_000 ? [60_000, 'min'] : [3_600_000, 'h']
  return `${(ms / unit).toFixed(1)} ${name}`
}

/** Up to three significant digits, for traces: `10.4 ms`, `2.61 s` */
export function preciseDuration(ms: number): string {
  return ms < 1_000 ? `${millisecondDigits(ms)} ms` : `${(ms / 1_000).toPrecision(3)} s`
}

/** `10.4`, `340` */
export function millisecondDigits(ms: number): string {
  return ms.toFixed(ms < 100 ? 1 : 0)
}

/** Without trailing zeros: `0.25 ms`, `340 ms`, `2 s` */
export function compactDuration(ms: number): string {
  if (ms >= 1_000) return `${Number((ms / 1_000).toFixed(1))} s`
  return `${ms >= 10 ? Math.round(ms) : Number(ms.toPrecision(2))} ms`
}

/** `3 s`, `2 min` */
export function roundedDuration(ms: number): string {
  const seconds = Math.round(ms / 1_000)
  return seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`
}

/** `2.5 ms`, `2600 ms` */
export function inMilliseconds(ms: number): string {
  return `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`
}

/** `0.34 s`, `2.6 s`, `140 s` */
export function inSeconds(ms: number): string {
  const seconds = ms / 1_000
  return `${seconds < 1 ? seconds.toFixed(2) : seconds < 100 ? seconds.toFixed(1) : Math.round(seconds)} s`
}

/** `340 B`, `12 kB`, `1.5 MB`, `2.0 GB` */
export function size(bytes: number): string {
  if (bytes < 1e3) return `${Math.round(bytes)} B`
  if (bytes < 1e6) return `${Math.round(bytes / 1e3)} kB`
  return bytes < 1e9 ? `${(bytes / 1e6).toFixed(bytes < 1e7 ? 1 : 0)} MB` : `${(bytes / 1e9).toFixed(1)} GB`
}

/** A position in a keyspace, as the key prefix that selects it: `9f02ab31` */
export function position(at: number): string {
  return at.toString(16).padStart(8, '0')
}

/** The remedy for nodes that lost their data and cannot recover it from their peers. */
export function putBack(nodes: readonly string[]): string {
  const [disks, folders] =
    nodes.length === 1
      ? ['its disk is', 'its original data folder']
      : ['their disks are', 'their original data folders']
  return `stop ${listed(nodes)}, check that ${disks} mounted, and put ${folders} back`
}

export function secondsText(ms: number): string {
  return `${Math.round(ms / 1_000)} s`
}
