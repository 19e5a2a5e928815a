import { expect, test } from 'vitest'
import { closeCodes } from './close-codes.ts'
import { accepterAlone, connected, cut, envelope, makeMesh, n1, n2, pair, until } from './mesh.fixture.ts'
import { unauthorizedPeer } from './unauthorized-peer.fixture.ts'

test('[MS12] heartbeats measure the round trip', async () => {
  const [a, b] = await connected()
  await until(() => a.link(n2).rttMs !== undefined && b.link(n1).rttMs !== undefined, 'a round trip')
  expect(a.link(n2).rttMs).toBeGreaterThanOrEqual(0)
})

test.each([0, 50])(
  '[MS20] the clock offset is within its error bound, with pauses of %i ms',
  async pauseMs => {
    const aheadMs = 25 * 3_600_000
    let nowMs = 0
    const clocks = (offsetMs: number, delayMs: number) => ({
      monotonicMs: () => nowMs,
      wallMs() {
        // The process is descheduled just before it reads the wall clock.
        nowMs += delayMs
        return nowMs + offsetMs
      },
    })
    const [a, b] = await pair(clocks(0, pauseMs), clocks(aheadMs, 0))
    for (const [mesh, peer, trueMs] of [
      [a, n2, aheadMs],
      [b, n1, -aheadMs],
    ] as const) {
      await until(() => mesh.link(peer).clock !== undefined, 'a round trip')
      const { offsetMs = 0, errorMs = 0 } = mesh.link(peer).clock ?? {}
      expect(Math.abs(offsetMs - trueMs)).toBeLessThanOrEqual(errorMs)
      if (pauseMs === 0) expect(offsetMs).toBe(trueMs)
    }
  },
)

test('[MS15] a cut in one direction makes the receiver suspect the sender, and heals', async () => {
  const [a, b] = await connected()
  await until(() => b.link(n1).rttMs !== undefined, 'heartbeats flow')
  cut(b, n1, n2)
  a.mesh.transmit(n2, [envelope(n1, n2, 'cut off')])
  b.mesh.transmit(n1, [envelope(n2, n1, 'the other way')])
  await until(() => a.received.length === 1, 'the other direction works')
  await until(() => b.reachable.get(n1) === false, 'n2 suspects n1')
  expect(b.link(n1).state).toBe('connected')
  await until(() => a.reachable.get(n2) === true, 'n1 trusts n2')
  expect(b.received).toEqual([])
  b.faults.clear()
  await until(() => b.reachable.get(n1) === true, 'trusted again')
})

test('[MS15] no link comes up across a cut', async () => {
  let waits = 0
  const random = () => {
    waits++
    return 0.5
  }
  const [a, b] = await connected({ random })
  cut(a, n2, n1)
  await b.mesh.stop()
  const again = makeMesh('n2', b, { n1: a.port })
  await until(() => a.reachable.get(n2) === false, 'lost')
  const before = waits
  await until(() => waits >= before + 3, 'three chances to dial')
  expect([a.link(n2).links, again.link(n1).links]).toEqual([1, 0])
  a.faults.clear()
  await until(() => a.reachable.get(n2) === true, 'back')
  expect(a.link(n2).links).toBe(2)
})

test('[MS15] no link is accepted across a cut that only the accepting side knows', async () => {
  const [a, b] = await connected()
  cut(b, n1, n2)
  await a.mesh.stop()
  let waits = 0
  const random = () => {
    waits++
    return 0.5
  }
  const again = makeMesh('n1', a, { n2: b.port }, { random })
  await until(() => waits >= 3, 'it was sent away three times')
  expect([again.link(n2).links, b.link(n1).links]).toEqual([0, 1])
  b.faults.clear()
  await until(() => again.reachable.get(n2) === true && b.reachable.get(n1) === true, 'connected')
})

test('[MS12] a link that carries nothing is closed and dialled again', async () => {
  const mesh = await accepterAlone({ silenceMs: 50 })
  const peer = await unauthorizedPeer(mesh)
  await peer.shakeHands()
  const { code, reason } = await peer.closed
  expect(code).toBe(closeCodes.silent)
  expect(reason).toContain('is the node or its network stuck?')
})
