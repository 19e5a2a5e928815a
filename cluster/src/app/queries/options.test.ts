import { expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { Account, accountWith, deploy } from './deployments.fixture.ts'

test('[AP110] definitions, queries and subscriptions warn about unknown options', () =>
  deploy({}, async ({ members: [app], connect }) => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    accountWith({ indexes: {}, schema: { stat: z.any(), args: { ad: z.any(), set: z.any() } } })
    accountWith({ schema: z.object({}) })
    await app.list(Account, '', { limmit: 1 } as never)
    await app.find(Account, 'balance', 1, { cursor: 'a' } as never)
    await app.read(Account, 'a', { maxAgMs: 1 } as never)
    app.watch(Account, '', { snapshots: false } as never)
    connect().watch(Account, '', { singal: undefined } as never)
    const meant = warn.mock.calls.map(([text]) => /did you mean "?(.*?)"?\?/.exec(text)?.[1])
    expect(meant.join()).toBe('index,state,add,{ state: schema },limit,after,maxAgeMs,snapshot,signal')
  }))
