import { assemble, Recording, rootsOf, type Span, type Trace } from '@synod/cluster/recording'
import { putsInOneSlot } from '@synod/cluster/recording/recording.fixture.ts'
import { expect, test } from 'vitest'
import { waterfall } from './waterfall.ts'

function onlyTrace(): Trace {
  const recording = new Recording(putsInOneSlot(1).entries)
  const [trace] = rootsOf(recording).map(root => assemble(recording, root))
  if (trace === undefined) throw new Error('there is no trace')
  return trace
}

test('a trace is a line for each span, on one time axis', () => {
  expect(`\n${waterfall(onlyTrace(), 80)}\n`).toMatchInlineSnapshot(`
    "
                              0                                    10.0 ms
    transact session      n1  ████████████████████████████████████████████   10.0 ms
      submit to kv.0      n1  █████████████████████████████████████           8.2 ms
        replicate slot 7  n1           ███████████████████████████            6.1 ms
          fsync on n1     n1             ░░░░░░░░░░░░░                        3.0 ms
          fsync on n2     n2                ██████████████████                4.0 ms
        apply slot 7      n1                                      █           0.1 ms
    █ critical path   ░ background
    "
  `)
})

test('silence is folded, and what happened around it stays readable', () => {
  const trace = onlyTrace()
  const [root, submit] = trace.spans
  if (root === undefined || submit === undefined) throw new Error('there are no spans')
  const at = (fromMs: number, toMs: number, name: string): Span => ({
    ...submit,
    spanId: name,
    name,
    startMs: root.startMs + fromMs,
    endMs: root.startMs + toMs,
  })
  const endMs = root.startMs + 2_610
  const spans = [
    { ...root, endMs },
    at(1, 2_609, 'submit to kv.0'),
    at(4, 2_604, 'wait for a leader'),
    at(2_605, 2_609, 'submit again'),
  ]
  expect(`\n${waterfall({ ...trace, spans, endMs }, 80)}\n`).toMatchInlineSnapshot(`
    "
                             0                2.60 s                 2.61 s
    transact session     n1  ████████████████┄┄┄┄┄┄┄┄██████████████████████   2.61 s
      submit to kv.0     n1     █████████████┄┄┄┄┄┄┄┄███████████████████      2.61 s
      wait for a leader  n1                 █┄┄┄┄┄┄┄┄                         2.60 s
      submit again       n1                              ███████████████      4.0 ms
    █ critical path
    "
  `)
})

test('equal spans in a row are one line, and the silence between them is folded', () => {
  const trace = onlyTrace()
  const [root, submit] = trace.spans
  if (root === undefined || submit === undefined) throw new Error('there are no spans')
  const asks = Array.from({ length: 20 }, (_, at) => ({
    ...submit,
    spanId: `ask ${at}`,
    name: `lookup kv.0${at === 0 ? '' : ' again'}`,
    startMs: root.startMs + at * 100,
    endMs: root.startMs + at * 100 + 0.1,
  }))
  const endMs = root.startMs + 1_905
  const spans = [{ ...root, endMs }, ...asks, { ...submit, startMs: endMs - 4, endMs }]
  expect(`\n${waterfall({ ...trace, spans, endMs }, 80)}\n`).toMatchInlineSnapshot(`
    "
                            0 1.90 s                                 1.91 s
    transact session    n1  ┄┄┄┄┄┄┄┄┄██████████████████████████████████████   1.91 s
      lookup kv.0 × 20  n1  ┄┄┄┄┄┄┄┄┄                                         2.0 ms
      submit to kv.0    n1                  ███████████████████████████████   4.0 ms
    █ critical path
    "
  `)
})

test.each([1, 40, 200])('a terminal with %i columns gets whole lines', width => {
  const lines = waterfall(onlyTrace(), width).split('\n')
  expect(Math.max(...lines.map(line => line.length))).toBeLessThanOrEqual(Math.max(width, 60))
})
