import { expect, test } from 'vitest'
import { allVariants, dimensions, nameOf, pairwiseVariants, webVariant } from './matrix.ts'

test('the full suite has every combination', () => {
  expect(new Set(allVariants.map(nameOf)).size).toBe(48)
})

test('six variants cover every pair of settings', () => {
  const selected = pairwiseVariants()
  expect(selected).toHaveLength(6)
  expect(selected).toContain(webVariant)
  const settings = Object.entries(dimensions).flatMap(([name, values]) =>
    values.map(value => ({ [name]: value })),
  )
  for (const one of settings)
    for (const other of settings)
      expect(selected).toContainEqual(expect.objectContaining({ ...one, ...other }))
})
