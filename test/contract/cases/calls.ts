import assert from 'node:assert/strict'
import { actor, DefiniteError, Invalid, Refused, type Schema } from '@synod/library'
import { type Feature, inBackend, range, repeat, sorted, type TaskContext } from '../case.ts'

export class Overdrawn extends Error {}

export const Account = actor({
  type: 'accounts',
  alwaysStore: true,
  state: () => ({ cents: 0 }),
  on: {
    /** Returns the previous balance. */
    add(account, { cents }: { cents: number }) {
      account.cents += cents
      if (account.cents < 0) throw new Overdrawn('overdrawn')
      return account.cents - cents
    },
    balance: account => account.cents,
    close: (_account, _args, { deleteActor }) => deleteActor(),
  },
})

const notNull: Schema = {
  '~standard': {
    validate(input) {
      const value = input as { value: unknown }
      return value.value === null ? { issues: [{ message: 'is null' }] } : { value }
    },
  },
}

const Note = actor({
  type: 'notes',
  alwaysStore: true,
  state: (): { value: unknown } => ({ value: '' }),
  schema: { state: notNull },
  on: {
    set(note, { value }: { value: unknown }) {
      note.value = value
    },
    value: note => note.value,
  },
})

function callHotActor({ app }: Pick<TaskContext, 'app'>): Promise<number[]> {
  return repeat(3, 5, () => app.get(Account, 'hot-calls').add({ cents: 1 }))
}

export const calls: Feature = {
  actors: [Account, Note],
  tasks: { callHotActor },
  cases: {
    async 'another caller sees each acknowledged change and deletion'({ app, other }) {
      assert.equal(await other.get(Account, 'visible').balance(), 0)
      await app.get(Account, 'visible').add({ cents: 5 })
      assert.equal(await other.get(Account, 'visible').balance(), 5)
      await app.get(Account, 'visible').close()
      assert.equal(await other.get(Account, 'visible').balance(), 0)
    },
    async 'calls from several processes on one actor take effect once each'({ app, other }) {
      const results = await Promise.all([
        callHotActor({ app }),
        callHotActor({ app: other }),
        inBackend<number[]>('callHotActor'),
      ])
      assert.deepEqual(sorted(results.flat()), range(45))
    },
    async 'a method that throws keeps its error class, and fails no other call'({ app }) {
      const account = app.get(Account, 'throws')
      await Promise.all([
        account.add({ cents: 1 }),
        assert.rejects(account.add({ cents: -9 }), Overdrawn),
        account.add({ cents: 2 }),
      ])
      assert.equal(await account.balance(), 3)
    },
    async 'long keys and large values are stored unchanged'({ app, other }) {
      const key = `größe/${'k'.repeat(890)}`
      const value = { text: '🙂'.repeat(25_000), list: [null, true, -0.5, 2 ** 53 - 1, {}] }
      await app.get(Note, key).set({ value })
      assert.deepEqual(await other.get(Note, key).value(), value)
    },
    async 'invalid states are rejected with the same errors'({ app }) {
      const note = app.get(Note, 'invalid')
      await assert.rejects(note.set({ value: null }), Invalid)
      await assert.rejects(note.set({ value: null }), { name: 'Invalid', code: 'SYNOD_INVALID' })
      await assert.rejects(note.set({ value: new Map() }), TypeError)
      await assert.rejects(note.set({ value: 'x'.repeat(1_100_000) }), DefiniteError)
      assert.equal(await note.value(), '')
    },
    async 'read returns the stored state, within its age bound'({ app, other }) {
      await app.get(Account, 'read').add({ cents: 7 })
      assert.deepEqual(await other.read(Account, 'read'), { state: { cents: 7 }, ageMs: 0 })
      assert.deepEqual((await other.read(Account, 'read', { maxAgeMs: 0 })).state, { cents: 7 })
      const { state, ageMs } = await other.read(Account, 'never-stored', { maxAgeMs: 5_000 })
      assert.deepEqual([state, ageMs <= 5_000], [{ cents: 0 }, true])
    },
  },
  slowCases: {
    async 'a burst of calls is queued, not rejected'({ app }) {
      assert.deepEqual(
        sorted(await repeat(2_000, 1, () => app.get(Account, 'burst').add({ cents: 1 }))),
        range(2_000),
      )
    },
    async 'an oversized transaction is rejected with a definite error'({ app }) {
      const value = 'x'.repeat(1_000_000)
      const oversized = app.transaction(tx =>
        Promise.all(range(20).map(index => tx.get(Note, `oversized/${index}`).set({ value }))),
      )
      await assert.rejects(oversized, Refused)
      assert.equal((await app.list(Note, 'oversized/')).length, 0)
    },
  },
}
