/** A board with cards and a note. It runs on the library whose entry point is in `LIBRARY`. */
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'

const { LIBRARY = '', PORT, JOIN = '', PAGE = '' } = process.env
const { actor, counter, join, mutation, query, serve }: typeof import('../../../library/src/index.ts') =
  await import(LIBRARY)

const text = {
  '~standard': {
    types: {} as { input: string; output: string },
    validate: (value: unknown) => ({ value: String(value) }),
  },
}

const Card = actor({
  type: 'cards',
  alwaysStore: true,
  state: () => ({ column: '' }),
  index: { column: card => card.column },
  on: { move: card => void Object.assign(card, { column: card.column === 'todo' ? 'done' : 'todo' }) },
})

const Note = actor({
  type: 'notes',
  alwaysStore: true,
  state: () => ({ text: '', likes: counter(0) }),
  on: { save: (note, text: string) => void Object.assign(note, { text }) },
})

export const api = {
  cards: query({
    args: text,
    run: async (db, _, column) => (await db.find(Card, 'column', column)).map(({ key }) => key),
  }),
  note: query({ run: async db => (await db.read(Note, 'note')).state.text }),
  move: mutation({ args: text, run: (tx, _, card) => tx.get(Card, card).move() }),
  save: mutation({ args: text, run: (tx, _, text) => tx.get(Note, 'note').save(text) }),
}

const html = `<!doctype html><meta charset="utf-8"><main></main><script type="module" src="/page.js"></script>`
const server = createServer(({ url }, response) =>
  url === '/page.js'
    ? response.setHeader('content-type', 'text/javascript').end(readFileSync(PAGE))
    : response.setHeader('content-type', 'text/html').end(html),
).listen(Number(PORT), '127.0.0.1')
const app = await join({ ...JSON.parse(JOIN), actors: [Card, Note], server, deadlineMs: 60_000 })
// A token is its own expiry time.
serve(app, {
  server,
  api,
  origins: ['*'],
  authenticate: ({ token }) => ({ user: 'member', expiresAt: Number(token) }),
})
await app.ready
process.send?.('ready')
