/** Parts of English sentences. */

const numbers = ['no', 'one', 'two', 'three', 'four', 'five', 'six', 'seven', 'eight', 'nine', 'ten']
/** How many names a sentence can bear. */
const mostNames = 4

/** `no`, `one`, …, `ten`, `11` */
export function inWords(count: number): string {
  return numbers[count] ?? String(count)
}

/** `n1`, `n1 and n2`, `n1, n2 and n3`, `n1, n2, n3 and 5 more` */
export function listed(names: readonly string[]): string {
  const shown = names.length > mostNames ? names.slice(0, mostNames - 1) : names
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

/** `3 s`, `2 min` */
export function span(ms: number): string {
  const seconds = Math.round(ms / 1_000)
  return seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`
}

/** `340 B`, `12 kB`, `1.5 MB`, `2.0 GB` */
export function size(bytes: number): string {
  if (bytes < 1e3) return `${Math.round(bytes)} B`
  if (bytes < 1e6) return `${Math.round(bytes / 1e3)} kB`
  return bytes < 1e9 ? `${(bytes / 1e6).toFixed(bytes < 1e7 ? 1 : 0)} MB` : `${(bytes / 1e9).toFixed(1)} GB`
}

/** The place of a key, as a key that chooses it begins: `9f02ab31` */
export function position(at: number): string {
  return at.toString(16).padStart(8, '0')
}

/** What to do about nodes that lost their data, if the others cannot give it back. */
export function putBack(nodes: readonly string[]): string {
  const [disks, folders] =
    nodes.length === 1
      ? ['its disk is', 'its original data folder']
      : ['their disks are', 'their original data folders']
  return `stop ${listed(nodes)}, check that ${disks} mounted, and put ${folders} back`
}
