import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { actor, type JoinOptions, join } from '@synod/library'
import { expect, onTestFinished, test } from 'vitest'
import { cluster } from './program.fixture.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })

test('for an application, backup and backup --list print a call of join that restores it', async () => {
  const folder = mkdtempSync(inFolder(tmpdir(), 'synod-hint-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const options = { actors: [Counter], data: inFolder(folder, 'original'), deadlineMs: 60_000 }
  const original = await join(options)
  await original.get(Counter, 'a').add()
  await original.leave()
  const file = inFolder(folder, 'app.synod')
  for (const [at, args] of [
    ['--from', options.data, file],
    ['--list', file],
  ].entries()) {
    const { out } = await cluster('backup', ...args)
    const [, printed] = /await join\((.*)\)/.exec(out) ?? expect.fail(out)
    const given: JoinOptions = new Function('options', `return ${printed}`)(options)
    const restored = await join({ ...given, data: inFolder(folder, `${given.data}${at}`) })
    expect(await restored.get(Counter, 'a').add()).toBe(2)
    await restored.leave()
  }
})
