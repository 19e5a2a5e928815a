/** The format inventory as data and as text, and the comparison of the source with `inventory.txt`. */
import { createHash } from 'node:crypto'
import { join } from 'node:path'

export const inventoryPath: string = join(import.meta.dirname, 'inventory.txt')
export const unreleasedMarker = '# Not yet released'
const updateCommand = 'npx -y pnpm exec node test/formats/update.ts'

/** A set of subjects, such as a message type or a row, each with a set of items, such as its fields. */
export class Inventory {
  readonly subjects = new Map<string, Set<string>>()

  static parse(text: string): Inventory {
    const inventory = new Inventory()
    for (const line of linesOf(text)) {
      if (line === '' || line.startsWith('#')) continue
      const [, subject = line, items = ''] = /^((?:"(?:\\.|[^"\\])*"|[^"])*?): (.*)$/.exec(line) ?? []
      inventory.add(subject, ...(items.match(/(?:"(?:\\.|[^"\\])*"|<[^>]*>|\S)+/g) ?? []))
    }
    return inventory
  }

  /** The item `field=value` implies the item `field`. */
  add(subject: string, ...items: readonly string[]): void {
    const known = this.subjects.get(subject) ?? new Set()
    for (const item of items) known.add(item).add(fieldOf(item))
    this.subjects.set(subject, known)
  }

  /** Sorted lines for everything that `other` lacks. */
  linesNotIn(other: Inventory): string[] {
    return [...this.subjects.keys()].sort().flatMap(subject => {
      const known = other.subjects.get(subject)
      const items = [...(this.subjects.get(subject) ?? [])].filter(item => !known?.has(item))
      if (items.length === 0) return known === undefined ? subject : []
      const explicit = items.filter(item => !items.some(one => one !== item && fieldOf(one) === item))
      return `${subject}: ${explicit.sort().join(' ')}`
    })
  }
}

/** Describes what the file lists and the source lacks. */
export function removalReport(text: string, source: Inventory): string | undefined {
  const missing = linesOf(text).flatMap((line, index) =>
    Inventory.parse(line)
      .linesNotIn(source)
      .map(lost => `  test/formats/inventory.txt:${index + 1}: ${lost}`),
  )
  if (missing.length === 0) return undefined
  return [
    'These wire or stored names are no longer in the source:',
    ...missing,
    'Other releases and existing data depend on them. Restore each name; add a new one beside it if needed.',
    'If the format is unchanged or was never released, see "When a test fails" in test/formats/SPEC.md.',
  ].join('\n')
}

/** Describes what the source has and the file lacks. */
export function additionReport(text: string, source: Inventory): string | undefined {
  const added = source.linesNotIn(Inventory.parse(text))
  if (added.length === 0) return undefined
  return [
    'These wire or stored names are not in test/formats/inventory.txt:',
    ...added.map(line => `  ${line}`),
    `Check that earlier releases ignore them, or that they need a new cluster version (LV4). Then run: ${updateCommand}`,
  ].join('\n')
}

/** Appends what is new. Throws if a name is missing, because the additions are then likely to be its new spelling. */
export function updated(text: string, source: Inventory): string {
  const removal = removalReport(text, source)
  if (removal !== undefined) throw new Error(removal)
  return [text.trimEnd(), ...source.linesNotIn(Inventory.parse(text)), ''].join('\n')
}

/** The SHA-256 of the lines above the marker, without comments. */
export function releasedChecksum(text: string): string {
  const [released = ''] = text.split(unreleasedMarker)
  const lines = linesOf(released).filter(line => line !== '' && !line.startsWith('#'))
  return createHash('sha256').update(lines.join('\n')).digest('hex')
}

/** A JSON string in ASCII, so that the file has no invisible characters. */
export function quoted(text: string): string {
  return JSON.stringify(text).replace(
    /[^ -~]/g,
    unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}

function fieldOf(item: string): string {
  return /^[\w$]+(?=[=[{])/.exec(item)?.[0] ?? item
}

function linesOf(text: string): string[] {
  return text.split(/\r?\n/)
}
