import { expect, test, vi } from 'vitest'
import type { AnnouncedVersions, PeerVersion } from '../../config/agreement.ts'
import { olderFolder } from './older-folder.ts'
import { whyNoRollingUpgrade } from './running-release.ts'
import { UpgradeGate } from './upgrade-gate.ts'

function gateOf(written: number | undefined, peers = ['n2', 'n3']) {
  const clock = { nowMs: 0 }
  const older = olderFolder(written === undefined ? { awaitsVersion: true } : { written })
  const own: AnnouncedVersions | undefined = written === 8 ? { stored: 8, written } : undefined
  const version = { announced: () => own, onHandshake: vi.fn() }
  const log = vi.fn()
  const gate = new UpgradeGate({ older, peers: () => peers, version, nowMs: () => clock.nowMs, log })
  return { gate, clock, log, version }
}

function peer(node: string, knows: number, written?: number): PeerVersion {
  const versions = written === undefined ? undefined : { stored: written, written }
  return { node, release: `0.${knows}.0`, knows, versions }
}

test.each([
  [{}, { version: 1, isUpgraded: true }],
  [{ written: 2 }, { version: 2, isUpgraded: true }],
  [{ isUpgraded: false }, { version: 1, isUpgraded: false }],
  [{ written: 6 }, { version: 6, isUpgraded: false }],
  [
    { written: 6, awaitsVersion: true },
    { version: 6, isUpgraded: false },
  ],
  [{ written: 7 }, { version: 7, isUpgraded: false }],
  [{ written: 8 }, undefined],
  [{ awaitsVersion: true }, undefined],
] as const)('[LV6, LV14, BU20] a folder with %j is %j', (facts, expected) => {
  expect(olderFolder(facts)).toEqual(expected)
})

test('[LV15] the wait ends once every member has recently reported this release', () => {
  const { gate, clock } = gateOf(6)
  gate.onHandshake(peer('n2', 9))
  gate.onHandshake(peer('n3', 8, 7))
  gate.onHandshake(peer('a stranger', 9, 9))
  expect(gate.whyWait()).toContain(': n3 runs 0.8.0.')
  clock.nowMs += 5_001
  gate.onHandshake(peer('n3', 9))
  expect(gate.whyWait()).toContain(': n2 is unreachable')
  gate.onHandshake(peer('n2', 9))
  expect([gate.whyWait(), gate.status()]).toEqual([undefined, undefined])
  clock.nowMs += 60_000
  expect(gate.whyWait()).toBeUndefined()
})

test.each([8, 9])('[LV15] a member follows one that writes version 8, and knows %i', knows => {
  const { gate } = gateOf(2)
  gate.onHandshake(peer('n2', knows, 8))
  expect(gate.whyWait()).toBeUndefined()
})

test('[LV15] neither a single member nor a current folder waits', () => {
  expect([gateOf(1, []), gateOf(8), gateOf(undefined)].map(({ gate }) => gate.whyWait())).toEqual(
    Array(3).fill(undefined),
  )
})

test('[LV16] the log, the status and the upgrade command give the remedy', () => {
  const { gate, clock, log } = gateOf(6)
  clock.nowMs += 3_000
  gate.onHandshake(peer('n2', 6, 6))
  const reason =
    'the data folder has cluster version 6, so it stays unchanged until all members run 0.9.0: n2 runs 0.6.0; ' +
    'n3 is unreachable, or runs an earlier release. Start all members with 0.9.0, or this one with its previous release. ' +
    'If a member is lost permanently, start 0.9.0 under its name with an empty data folder, at any address'
  expect([gate.whyWait(), gate.whyWait()]).toEqual([reason, reason])
  expect(log.mock.calls).toEqual([['warn', reason, {}]])
  const old = { level: 6, since: '0.6.0' }
  expect(whyNoRollingUpgrade([], [old, gate.status() ?? old])).toBe(reason)
  expect(whyNoRollingUpgrade([], [old])).toContain('Stop all members, and start them with 0.9.0')
  expect(whyNoRollingUpgrade([], [{ level: 8, since: '0.8.0' }])).toBeUndefined()
})

test.each([
  { other: peer('n2', 7, 7), isRejected: true },
  { other: peer('n2', 7, 1), isRejected: true },
  { other: peer('n2', 8, 7), isRejected: true },
  { other: peer('n2', 8), isRejected: false },
  { other: peer('n2', 8, 8), isRejected: false },
  { other: peer('n2', 9), isRejected: false },
])('[LV18] a new node and %j', ({ other, isRejected }) => {
  const { gate, clock, version } = gateOf(undefined)
  expect([gate.onHandshake(other), gate.whyNotJoin()].map(Boolean)).toEqual([isRejected, isRejected])
  expect(version.onHandshake).toHaveBeenCalledTimes(isRejected ? 0 : 1)
  clock.nowMs += 5_001
  expect(gate.whyNotJoin()).toBeUndefined()
})
