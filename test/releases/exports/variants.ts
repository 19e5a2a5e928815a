/** Identifies the members of unions by their literal values and tags. */
import type { Shape } from './shape.ts'

export function membersOf(shape: Shape): readonly Shape[] {
  return shape.kind === 'union' ? shape.members : [shape]
}

export function stringLiteralOf(shape: Shape): string | undefined {
  return shape.kind === 'primitive' && shape.text.startsWith('"') ? shape.text : undefined
}

/** Whether two members can be versions of each other: they are of one kind, and no tag separates them. */
export function isSameVariant(a: Shape, b: Shape): boolean {
  if (a.kind === 'primitive' && b.kind === 'primitive') return a.text === b.text
  if (a.kind !== 'object' || b.kind !== 'object') return a.kind === b.kind
  return [...a.properties].every(([name, { shape }]) => {
    const other = b.properties.get(name)?.shape
    if (other === undefined || !isTag(shape) || !isTag(other)) return true
    return membersOf(shape).some(tag => membersOf(other).some(otherTag => isSameVariant(tag, otherTag)))
  })
}

/** Whether `member` extends an enumeration of strings or numbers, or a tagged union whose common properties it has. */
export function isNewVariant(member: Shape, released: readonly Shape[]): boolean {
  if (released.some(other => isSameVariant(member, other))) return false
  if (member.kind === 'primitive') {
    return (
      member.base !== undefined &&
      released.filter(other => other.kind === 'primitive' && other.base === member.base).length > 1
    )
  }
  const [first, ...others] = released.filter(other => other.kind === 'object')
  if (member.kind !== 'object' || first === undefined || others.length === 0) return false
  return [...first.properties.keys()].every(
    name => member.properties.has(name) || others.some(other => !other.properties.has(name)),
  )
}

/** Whether `member` is a string literal or a tagged object that has no successor among `current`. */
export function isRemovedVariant(member: Shape, current: readonly Shape[]): boolean {
  const isVariant = member.kind === 'object' || stringLiteralOf(member) !== undefined
  return isVariant && !current.some(other => isSameVariant(member, other))
}

/** The candidates whose property names differ least from those of `member`. */
export function closest(member: Shape, candidates: readonly Shape[]): Shape[] {
  const distances = candidates.map(other => {
    if (member.kind !== 'object' || other.kind !== 'object') return 0
    const names = [...member.properties.keys(), ...other.properties.keys()]
    return names.filter(name => member.properties.has(name) !== other.properties.has(name)).length
  })
  return candidates.filter((_, i) => distances[i] === Math.min(...distances))
}

function isTag(shape: Shape): boolean {
  const members = membersOf(shape)
  return members.length > 0 && members.every(member => stringLiteralOf(member) !== undefined)
}

/** A short description for messages. */
export function describe(shape: Shape): string {
  switch (shape.kind) {
    case 'primitive':
      return shape.text
    case 'union':
      return shape.members.map(describe).join(' | ') || 'never'
    case 'external':
      return shape.name
    case 'generic':
      return 'a generic type'
    case 'tuple':
      return 'a tuple'
    case 'object': {
      const names = [...shape.properties].map(([name, { shape }]) =>
        isTag(shape) ? `${name}: ${describe(shape)}` : name,
      )
      return shape.calls.length > 0 ? 'a function' : `{ ${names.join(', ')} }`
    }
  }
}
