/** Traces of simulated requests under faults: killed leaders, retries, aborts, late and lost messages. */
import { messages } from '@synod/actors'
import { assemble, rootsOf, Recording as Stories, type Trace } from '@synod/cluster/recording'
import { readBlocks } from '@synod/runtime/host'
import { Recording } from '@synod/runtime/simulation'
import { describe, expect, test } from 'vitest'
import { runSeed } from '../simulation/runner/one-seed.ts'

/** Recordings count in microseconds. */
const precisionMs = 0.005

async function tracesOf(suite: string, seed: number): Promise<readonly Trace[]> {
  const recording = new Recording(messages)
  const { error } = await runSeed({ suite, seed }, { recording })
  expect(error).toBeUndefined()
  const entries = [...readBlocks(Buffer.concat(recording.blocks()))].flatMap(block => [...block.entries()])
  const stories = new Stories(entries)
  return rootsOf(stories).map(root => assemble(stories, root))
}

/** The rules that a trace breaks. */
function faultsOf({ spans, path, messages, startMs, endMs }: Trace): string[] {
  const byId = new Map(spans.map(span => [span.spanId, span]))
  const orphans = spans.slice(1).filter(({ parentId = '' }) => !byId.has(parentId))
  const early = spans.filter(span => {
    const parent = byId.get(span.parentId ?? '')
    return span.startMs < (parent?.startMs ?? startMs) - precisionMs || span.endMs < span.startMs
  })
  const late = spans.filter(
    ({ service, startMs: atMs }) => service === 'gateway' && atMs > endMs + precisionMs,
  )
  const waitedMs = path.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0)
  const backwards = messages.filter(({ sentMs, arrivedMs = sentMs }) => arrivedMs < sentMs - precisionMs)
  return [
    ...(byId.size === spans.length ? [] : ['two spans have the same id']),
    ...orphans.map(({ name }) => `${name} has no parent`),
    ...early.map(({ name }) => `${name} begins before its parent, or ends before it begins`),
    ...late.map(({ name }) => `${name} is of a later request`),
    ...(Math.abs(waitedMs - (endMs - startMs)) < precisionMs ? [] : ['the critical path has gaps']),
    ...spans.flatMap(({ name, service }) =>
      service === 'main' ? [`${name} has a session as its service`] : [],
    ),
    ...backwards.map(({ type }) => `${type} arrived before it left`),
  ]
}

describe('traces of simulated requests', () => {
  test.each([
    ['shop', 3],
    ['shop', 8],
    ['shop', 9],
    ['transactions', 4],
  ])('are whole: %s, seed %i', async (suite, seed) => {
    const traces = await tracesOf(suite, seed)
    expect(traces.length).toBeGreaterThan(50)
    expect(traces.flatMap(trace => faultsOf(trace).map(fault => `${trace.name}: ${fault}`))).toEqual([])
  })

  test('a checkout that changed two groups shows both, and the decision', async () => {
    const checkouts = (await tracesOf('shop', 1)).filter(({ name }) => name === 'orders checkout')
    const whole = checkouts.filter(({ spans }) => {
      const groups = new Set(spans.map(span => span.attributes['synod.group']))
      return groups.size > 1 && spans.some(({ name }) => name.startsWith('decide: '))
    })
    expect(whole.length).toBeGreaterThan(0)
  })
})
