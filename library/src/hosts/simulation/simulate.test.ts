import { randomUUID } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { readBlocks } from '@synod/runtime/host'
import { describe, expect, test } from 'vitest'
import type { App } from '../../application/application.ts'
import { actor } from '../../data/model/actors/definition.ts'
import { simulate } from './simulate.ts'

const minuteMs = 60_000
const dayMs = 24 * 60 * minuteMs

const Seat = actor({
  type: 'seats',
  state: () => ({ by: '', holds: 0 }),
  timers: {
    free(seat) {
      seat.by = ''
    },
  },
  on: {
    hold(seat, { by, ms = 10 * minuteMs }: { by: string; ms?: number }, { timer }) {
      if (seat.by !== '') return false
      seat.by = by
      seat.holds += 1
      timer('free', ms)
      return true
    },
    look: seat => seat,
  },
})

const actors = [Seat]
const buyers = ['ann', 'bob', 'cem']

/** Everybody wants the same seat. Calls may fail, and some errors do not say whether the seat is held. */
async function holdAtOnce(app: App) {
  const ends = await Promise.allSettled(buyers.map(by => app.get(Seat, 'abba/a1').hold({ by })))
  return {
    sure: buyers.filter((_, at) => (ends[at] as { value?: boolean }).value === true),
    isKnown: ends.every(end => end.status === 'fulfilled' || end.reason.definite),
  }
}

describe('a simulated program', () => {
  test('[AP40] calls actors under faults, and once they are over', async () => {
    const outcomes = new Set<string>()
    await simulate({ actors, seeds: 50 }, holdAtOnce, async (app, { sure, isKnown }) => {
      const { by, holds } = await app.get(Seat, 'abba/a1').look()
      if (isKnown) expect([by, holds]).toEqual([sure[0] ?? '', sure.length])
      else expect(holds).toBeLessThanOrEqual(1)
      outcomes.add(isKnown ? `${sure.length} of ${buyers.length}` : 'unknown')
    })
    expect(outcomes).toContain('1 of 3')
  })

  test('[AP40] may be empty', () =>
    simulate(
      { actors, seeds: 3 },
      async () => {},
      app => app.get(Seat, 'abba/a1').look(),
    ))

  test('[AP41] sees virtual time and seeded randomness, however it asks for them', async () => {
    const runs: unknown[][] = []
    const program = async () => {
      const began = [Date.now(), performance.now()]
      await sleep(minuteMs)
      await promisify(setTimeout)(minuteMs)
      const ticks: number[] = []
      await new Promise<void>(resolve => {
        const timer = setInterval(() => {
          if (ticks.push(Date.now()) < 3) return
          clearInterval(timer)
          resolve()
        }, minuteMs)
        clearTimeout(setTimeout(() => ticks.push(0), 1).unref())
      })
      await new Promise(setImmediate)
      const tookMs = [Date.now(), performance.now()].map((now, at) => Math.round(now - (began[at] ?? 0)))
      expect(tookMs).toEqual([5 * minuteMs, 5 * minuteMs])
      runs.push([Math.random(), randomUUID(), crypto.randomUUID(), ticks, Date()])
    }
    await simulate({ actors, seeds: 2 }, program)
    await simulate({ actors, seeds: 1, from: 2 }, program)
    expect(runs[0]).not.toEqual(runs[1])
    expect(runs[2]).toEqual(runs[1])
  })

  test('[AP41] leaves the clock of other code alone, also after an error', async () => {
    const genuine = [Date, setTimeout, Math.random, performance.now, sleep]
    const realMs = Date.now()
    const failing = simulate({ actors }, async () => {
      await sleep(dayMs)
      throw new Error('as planned')
    })
    await new Promise(setImmediate)
    expect(Date.now() - realMs).toBeLessThan(minuteMs)
    await expect(failing).rejects.toThrow('as planned')
    expect([Date, setTimeout, Math.random, performance.now, sleep]).toEqual(genuine)
  })

  test('[AP42] that fails names its seed, and the same seed fails in the same way', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'simulate-'))
    const record = join(folder, 'seats.rec')
    const program = async (app: App) => {
      const { sure } = await holdAtOnce(app)
      await sleep(1_000 * Math.random())
      expect(sure).not.toContain('cem')
    }
    const errors = []
    for (const options of [{ seeds: 50 }, { seeds: 50, record }]) {
      errors.push(await simulate({ actors, ...options }, program).catch((error: Error) => error))
    }
    const [message, again] = errors.map(error => error?.message)
    expect(message).toMatch(/^seed \d+, at [\d.]+ ms: the program failed: expected .* to not include 'cem'/)
    expect(message).toMatch(
      /simulate\(\{ …, from: \d+, seeds: 1, record: 'seed-\d+.rec' \}, …\)\n.*cluster open/,
    )
    expect(again?.split('\n')[0]).toBe(message?.split('\n')[0])
    expect(errors[0]?.cause).toMatchObject({ name: 'AssertionError' })
    const entries = [...readBlocks(readFileSync(record))].flatMap(block => [...block.entries()])
    expect(entries.filter(entry => entry.kind === 'note').map(({ name }) => name)).toContain('broken promise')
    rmSync(folder, { recursive: true })
  })

  test('[AP42] that does not expect a call to fail is told how to', async () => {
    const impatient = simulate({ actors, deadlineMs: 1 }, app => app.get(Seat, 'abba/a1').look())
    await expect(impatient).rejects.toThrow(/like this in production.*\n\nTo reproduce it/)
  })

  test('[AP45] may end between two calls, and nothing of it runs again', async () => {
    const ended: boolean[] = []
    const inTwoCalls = simulate(
      { actors, seeds: 40, callers: 3 },
      async (app, caller) => {
        await app.get(Seat, `abba/${caller}`).hold({ by: 'ann', ms: dayMs })
        await app.get(Seat, `kiss/${caller}`).hold({ by: 'ann', ms: dayMs })
        return 'both'
      },
      async (app, results) => {
        ended.push(...results.map(result => result === undefined))
        for (const caller of results.keys()) {
          const seats = await Promise.all(
            ['abba', 'kiss'].map(show => app.get(Seat, `${show}/${caller}`).look()),
          )
          expect(seats[0]?.by).toBe(seats[1]?.by)
        }
      },
    )
    await expect(inTwoCalls).rejects.toThrow("expected 'ann' to be ''")
    expect(new Set(ended)).toEqual(new Set([true, false]))
  })

  test('[AP43] may read a file, but one that waits for the outside world says what to change', async () => {
    await simulate({ actors, seeds: 1 }, async () => {
      const began = Date.now()
      await readFile(import.meta.filename)
      expect(Date.now()).toBe(began)
    })
    const stuck = simulate({ actors, seeds: 1 }, () => new Promise(() => {}))
    await expect(stuck).rejects.toThrow('waits for something outside the simulation, such as a socket')
    const watching = simulate({ actors, seeds: 1 }, async app => {
      for await (const { isSnapshot } of app.watch(Seat, '')) expect(isSnapshot).toBe(true)
    })
    await expect(watching).rejects.toThrow(
      'blocked on a subscription or a signal, and no pending work can change an actor',
    )
  })

  test('[AP43] fails if the callback of a timer throws', async () => {
    const failing = simulate({ actors, seeds: 1 }, async () => {
      setTimeout(() => {
        throw new Error('nobody catches this')
      }, 10)
      await sleep(1_000)
    })
    await expect(failing).rejects.toThrow('nobody catches this')
  })

  test('[AP44] may wait for months: its actors wake up in time', () =>
    simulate({ actors, seeds: 20 }, async app => {
      const seat = app.get(Seat, 'abba/a1')
      const began = Date.now()
      // After an indefinite error, the seat may already be held.
      while ((await seat.hold({ by: 'ann', ms: 60 * dayMs }).catch(() => undefined)) === undefined)
        await sleep(1_000)
      let wasHeld = false
      for await (const { actors } of app.watch(Seat, 'abba/')) {
        const isHeld = actors.some(({ state }) => state.by !== '')
        if (wasHeld && !isHeld) break
        wasHeld = isHeld
      }
      const days = (Date.now() - began) / dayMs
      expect([days >= 60, days < 60.01]).toEqual([true, true])
    }))
})

test('a failed simulation restores the globals, although its program never ends', async () => {
  const globals = () => [Date, setTimeout, Math.random]
  const before = globals()
  const failing = simulate({ actors: [], seeds: 1, faults: false }, () => {
    setTimeout(() => {
      throw new Error('a callback failed')
    })
    return new Promise(() => undefined)
  })
  await expect(failing).rejects.toThrow('a callback failed')
  expect(globals()).toEqual(before)
})
