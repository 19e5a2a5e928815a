/** Which way values flow between the library and a program. */
import type { Exports, ObjectShape, Shape } from './shape.ts'

/** A program supplies an `input` and receives an `output`. The parameters of a function flow opposite to the function. */
export type Direction = 'input' | 'output'

export function opposite(direction: Direction): Direction {
  return direction === 'input' ? 'output' : 'input'
}

/** `Actor.definition` only holds what the program passed to `actor`, so it remains an input. */
export function propertyDirection(owner: ObjectShape, name: string, direction: Direction): Direction {
  return owner.isOpaque && name === 'definition' ? 'input' : direction
}

/** The types of all values that the library passes to programs. */
export function outputsOf(exports: Exports): ReadonlySet<Shape> {
  const seen = { input: new Set<Shape>(), output: new Set<Shape>() }
  const visit = (shape: Shape, given: Direction): void => {
    const direction = shape.kind === 'object' && shape.isOpaque ? 'output' : given
    if (seen[direction].has(shape)) return
    seen[direction].add(shape)
    for (const part of partsOf(shape, direction)) visit(part, direction)
    if (shape.kind !== 'object') return
    for (const [name, property] of shape.properties)
      visit(property.shape, propertyDirection(shape, name, direction))
    for (const { parameters, result } of [...shape.calls, ...shape.constructors]) {
      visit(parameters, opposite(direction))
      visit(result, direction)
    }
  }
  for (const { value } of exports.values()) if (value !== undefined) visit(value, 'output')
  return seen.output
}

function partsOf(shape: Shape, direction: Direction): readonly Shape[] {
  switch (shape.kind) {
    case 'primitive':
    case 'object':
      return []
    case 'union':
      return shape.members
    case 'generic':
      return direction === 'input' ? [shape.constraint] : []
    case 'external':
      return shape.typeArguments
    case 'tuple':
      return shape.elements
  }
}
