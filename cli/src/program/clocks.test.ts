import type { LinkStatus } from '@synod/runtime/host'
import { expect, test } from 'vitest'
import { clocksApart } from './clocks.ts'

const hourMs = 3_600_000
const advice = '; enable NTP: sudo timedatectl set-ntp true'

/** The offsets that nodes measure when their clocks are this far from the true time. */
function responses(clocks: Readonly<Record<string, number>>) {
  return Object.entries(clocks).map(([id, ownMs]) => {
    const others = Object.entries(clocks).filter(([peer]) => peer !== id)
    const links = others.map(([peer, ms]) => ({ peer, clock: { offsetMs: ms - ownMs, errorMs: 2 } }))
    return { id, url: '', answer: links as unknown as LinkStatus[] }
  })
}

test.each<[clocks: Record<string, number>, lines: string[]]>([
  [{ n1: 0, n2: 900, n3: -50 }, []],
  [{ n1: 0, n2: 25 * hourMs, n3: 3 }, [`n2 is 25.0 h ahead${advice}`]],
  [{ n1: -5_000, n2: 0, n3: 3 }, [`n1 is 5.0 s behind${advice}`]],
  [{ n1: 0, n2: hourMs }, [`n2 is 60.0 min ahead of n1, and one of them is wrong${advice}`]],
  [{ n1: 0 }, []],
])('%j', (clocks, lines) => {
  expect(clocksApart(responses(clocks))).toEqual(lines)
})

test('a node that does not answer is judged by the others', () => {
  const [first, , third] = responses({ n1: 0, n2: -hourMs, n3: 0 })
  const all = [first, { id: 'n2', url: '', problem: 'paused' }, third].filter(one => one !== undefined)
  expect(clocksApart(all)).toEqual([`n2 is 60.0 min behind${advice}`])
  expect(clocksApart([{ id: 'n1', url: '', problem: 'down' }])).toEqual([])
})
