import { createServer } from 'node:http'
import { expect, test } from 'vitest'
import { intercept } from './intercept.ts'

test('the end of an interception keeps wrappers that were added later', () => {
  const seen: string[] = []
  const server = createServer().on('close', () => seen.push('listener'))
  const wrap = (name: string) =>
    intercept(server, 'close', (_args, next) => {
      seen.push(name)
      return next()
    })
  const end = wrap('first')
  wrap('second')
  end()
  server.emit('close')
  expect(seen).toEqual(['second', 'listener'])
})
