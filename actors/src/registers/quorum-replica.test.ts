import { address, nodeId } from '@synod/runtime/protocol'
import { describe, expect, test } from 'vitest'
import { get, Net, put, remove } from './registers.fixture.ts'

const elsewhere = address(nodeId('n2'), 'coordinator', 'main')

test('[RG6] a replica finds what it missed, and fetches only that', () => {
  const net = new Net()
  for (let key = 0; key < 50; key++) net.ask(put(`same ${key}`, key))
  net.away.add(nodeId('n3'))
  net.ask(put('missed', 1))
  net.ask(remove('same 7'))
  net.away.delete(nodeId('n3'))
  expect(net.valueOn('n3', 'missed')).toBeUndefined()
  const pulled: number[] = []
  const third = net.replica('n3')
  const handle = third.message.bind(third)
  third.message = (from, message) => {
    if (message.type === 'pulled') pulled.push(message.entries.length)
    return handle(from, message)
  }
  net.carry(third, third.timer('exchange'))
  expect([net.valueOn('n3', 'missed'), net.valueOn('n3', 'same 7')]).toEqual([1, null])
  expect(pulled.reduce((sum, count) => sum + count, 0)).toBeLessThanOrEqual(4)
  net.arrived.length = 0
  net.exchange()
  expect(net.arrived.filter(text => text.startsWith('pull'))).toEqual([])
})

describe('[RG7] a replica that lost its memory', () => {
  const lost = () => {
    const net = new Net()
    net.ask(put('a', 1))
    const second = net.replica('n2')
    for (const key of second.rows.keys()) second.rows.erase(key)
    return { net, second, start: () => second.restart({ incarnation: '2-b', amnesiac: true }) }
  }

  test('keeps new entries, but answers no reads', () => {
    const { second, start } = lost()
    start()
    expect(second.message(elsewhere, { type: 'query', tag: 1, keys: ['a'] }).sent).toEqual([])
    const entries = [['b', 2, 9, 'n1.1-test.1']] as const
    expect(second.message(elsewhere, { type: 'store', tag: 2, entries }).sent).toMatchObject([
      { message: { type: 'stored', tag: 2, life: 2 } },
    ])
  })

  test('votes again after it has heard both others, and a restart does not change that', () => {
    const { net, second, start } = lost()
    start()
    net.away.add(nodeId('n3'))
    net.carry(second, second.timer('exchange'))
    expect(second.state.isRecovering).toBe(true)
    net.away.clear()
    net.carry(second, second.timer('exchange'))
    expect([second.state.isRecovering, net.valueOn('n2', 'a')]).toEqual([false, 1])
    second.restart()
    expect(second.state.isRecovering).toBe(false)
  })

  test('[RG8] is reported by those who helped it, also after their restart', () => {
    const { net, second, start } = lost()
    start()
    net.carry(second, second.timer('exchange'))
    const first = net.replica('n1')
    first.restart()
    expect(first.message(elsewhere, { type: 'askCounter', tag: 1 }).sent).toMatchObject([
      { message: { life: 1, lives: { n2: 2 } } },
    ])
  })
})

describe('[RG9] deleted keys', () => {
  /** Two rounds of the first member's timer: the first notes the bound. */
  const forget = (net: Net) => {
    const first = net.replica('n1')
    for (let round = 0; round < 2; round++) net.carry(first, first.timer('forget'))
  }
  const rows = (net: Net) =>
    [...net.replicas.values()].map(({ rows: own }) => own.keys({ from: 'k/', to: 'k0' }).length)

  test('are forgotten by all replicas', () => {
    const net = new Net()
    net.ask(put('a', 1))
    net.ask(remove('a'))
    expect(rows(net)).toEqual([1, 1, 1])
    forget(net)
    expect(rows(net)).toEqual([0, 0, 0])
    expect(net.ask(get('a'))).toMatchObject({ values: [{ value: null, version: 0 }] })
    expect(net.ask(put('a', 2))).toMatchObject({ outcome: { results: [{ version: 3 }] } })
  })

  test('[FU1] free the heap that the replica has counted for them', () => {
    const net = new Net()
    const heapBytes = () => net.replica('n1').state.heapBytes
    net.ask(put('a', 'x'.repeat(10_000)))
    const once = heapBytes()
    expect(once).toBeGreaterThan(10_000)
    net.ask(put('a', 'y'.repeat(10_000)))
    expect(heapBytes()).toBe(once)
    net.ask(remove('a'))
    expect(heapBytes()).toBeLessThan(1_000)
    forget(net)
    expect(heapBytes()).toBe(0)
  })

  test('stay while a replica is away', () => {
    const net = new Net()
    net.ask(put('a', 1))
    net.away.add(nodeId('n3'))
    net.ask(remove('a'))
    forget(net)
    expect(rows(net)).toEqual([1, 1, 1])
    net.away.clear()
    forget(net)
    expect(rows(net)).toEqual([0, 0, 0])
  })

  test('do not return with a late message to a replica that recovers', () => {
    const net = new Net({ read: 1, write: 3 })
    net.ask(put('a', 1))
    net.ask(remove('a'))
    net.ask(put('b', 2))
    forget(net)
    const third = net.replica('n3')
    for (const key of third.rows.keys()) third.rows.erase(key)
    third.restart({ incarnation: '2-b', amnesiac: true })
    const handle = third.message.bind(third)
    const entries = [['a', 1, 1, 'n1.1-test.1']] as const
    third.message = (from, message) => {
      if (message.type === 'pulled') handle(elsewhere, { type: 'store', tag: 1, entries })
      return handle(from, message)
    }
    net.carry(third, third.timer('exchange'))
    expect([third.state.isRecovering, net.valueOn('n3', 'a'), net.valueOn('n3', 'b')]).toEqual([
      false,
      undefined,
      2,
    ])
  })

  test('do not return with a late message', () => {
    const net = new Net()
    net.ask(put('a', 1))
    net.ask(remove('a'))
    forget(net)
    const entries = [['a', 1, 1, 'n1.1-test.1']] as const
    expect(net.replica('n2').message(elsewhere, { type: 'store', tag: 1, entries })).toMatchObject({
      sent: [],
      writes: [],
    })
  })
})
