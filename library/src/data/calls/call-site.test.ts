import { expect, test } from 'vitest'
import { next, play } from '../../app.fixture.ts'
import { actor } from '../model/actors/definition.ts'

const constant = new Error('closed for good')
const on = {
  open() {
    throw new Error('locked')
  },
  fail() {
    throw constant
  },
  paint: (door: { colour: string }) => void Object.assign(door, { colour: 'red' }),
}
const Door = actor({ type: 'doors', state: () => ({ colour: '' }), on })
const NewerDoor = actor({ type: 'doors', version: 2, state: () => ({ colour: '' }), on })

/** The names of functions of this file in the stack of the error. */
async function callersIn(call: () => Promise<unknown>): Promise<readonly string[]> {
  const error = await call().then(
    () => undefined,
    (error: Error) => error,
  )
  const lines = error?.stack?.split('\n').filter(line => line.includes('call-site.test.ts')) ?? []
  const names = lines.flatMap(line => /at (?:async )?(?:Object\.)?(\w+) \(/.exec(line)?.[1] ?? [])
  return names.filter(name => name !== callersIn.name)
}

test('[AP17] an error names the method and the line that waits for the call', () => {
  return play(
    [Door],
    async ({ apps: [app, newer] }) => {
      async function callDoor() {
        await app.get(Door, 'a').open()
      }
      async function callInBody() {
        await app.transaction(async function body(tx) {
          await tx.get(Door, 'a').open()
        })
      }
      async function listDoors() {
        await app.list(Door, 'no slash')
      }
      async function watchDoor() {
        await next(app.watch(Door, 'b'), () => false)
      }
      await newer.get(NewerDoor, 'b').paint()
      async function paintDoor() {
        await app.get(Door, 'b').paint()
      }
      async function callDoors() {
        await Promise.all([app.get(Door, 'a').open(), app.get(Door, 'c').open()])
      }
      expect(await callersIn(callDoor)).toEqual(['open', 'callDoor'])
      expect(await callersIn(callDoors)).toEqual(['open', 'callDoors'])
      expect(await callersIn(callInBody)).toEqual(['open', 'body', 'callInBody'])
      expect(await callersIn(listDoors)).toEqual(['listDoors'])
      expect(await callersIn(watchDoor)).toEqual(['watchDoor'])
      // They share a commit.
      const together = await Promise.all([callersIn(paintDoor), callersIn(paintDoor)])
      expect(together).toEqual([['paintDoor'], ['paintDoor']])
    },
    [NewerDoor],
  )
})

test('[AP17] the stack of an error is whole if no function waits for the call', () =>
  play([Door], async ({ apps: [app] }) => {
    const error = await new Promise<Error>(done => app.get(Door, 'a').open().catch(done))
    expect(error.stack).toMatch(/^Error: locked(\n {4}at .+)+$/)
    expect(error.stack).toMatch(/(\d\)?|<anonymous>\))$/)
  }))

test('[AP17] an error that several calls throw stays the same, and names none of them', () =>
  play([Door], async ({ apps: [app] }) => {
    const { stack } = constant
    for (let calls = 0; calls < 3; calls++) {
      await expect(app.get(Door, 'a').fail()).rejects.toBe(constant)
    }
    expect(constant.stack).toBe(stack)
  }))
