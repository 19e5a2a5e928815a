import { EventEmitter } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { join } from './join.ts'

test('leave ignores the argument of a listener, but not a mistaken option', async () => {
  const data = mkdtempSync(inFolder(tmpdir(), 'synod-leave-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  const app = await join({ actors: [], data })
  await expect(app.leave(true as never)).rejects.toThrow('use { forGood }, not true')
  await expect(app.leave({ forGood: 'no' as never })).rejects.toThrow("forGood is 'no' (a string)")
  const listener: NodeJS.SignalsListener = app.leave.bind(app)
  new EventEmitter().once('SIGTERM', listener).emit('SIGTERM', 'SIGTERM', 15)
  for (const given of ['SIGINT', 0, 1, new Event('abort'), new Error('fatal')] as const)
    await app.leave(given)
  await expect(app.transaction(async () => {})).rejects.toMatchObject({ name: 'Unavailable' })
})
