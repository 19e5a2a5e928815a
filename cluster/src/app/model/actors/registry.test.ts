import { expect, test } from 'vitest'
import { job } from '../jobs/definition.ts'
import { type Saga, saga } from '../sagas/definition.ts'
import { workflow } from '../workflows/definition.ts'
import { Registry } from './registry.ts'

const [type, run] = ['mails', async () => 'sent']
const steps = { run: { call: run } }

test.each<[string, () => Saga, () => Saga]>([
  ['the function of a job', () => job({ type, run }), () => job({ type, run: async () => 'other' })],
  ['onFailure', () => saga({ type, steps }), () => saga({ type, steps, onFailure: run })],
  ['the retention', () => job({ type, run }), () => job({ type, run, retention: { failedMs: 1_000 } })],
  ['the version of a workflow', () => workflow({ type, run }), () => workflow({ type, run, version: 2 })],
])(
  '[AP90] a definition that changes %s takes effect with a warning, and a copy without one',
  (_, define, edit) => {
    const warnings: string[] = []
    const registry = new Registry({ warn: code => warnings.push(code), replaced() {}, bind: one => one })
    registry.register([define()])
    registry.require(define())
    expect(warnings).toEqual([])
    const edited = edit()
    expect(registry.require(edited)).toBe(edited)
    expect(warnings).toEqual(['SYNOD_DEFINITION_REPLACED'])
  },
)
