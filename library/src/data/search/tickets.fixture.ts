/** A searchable type, and a search that scans all of its actors. */
import { type Application, actor, type StateOf } from '../../index.ts'
import { wordsOf } from './model/words.ts'

export const Ticket = actor({
  type: 'tickets',
  state: () => ({ subject: '', body: '', votes: 0 }),
  search: { text: { subject: 3, body: 1 } },
  on: {
    set: (ticket, fields: { subject?: string; body?: string; votes?: number }) =>
      void Object.assign(ticket, fields),
    remove: (_ticket, _, { deleteActor }) => deleteActor(),
  },
})

export async function write(app: Application, subjects: Readonly<Record<string, string>>): Promise<void> {
  await app.transaction(tx =>
    Promise.all(Object.entries(subjects).map(([key, subject]) => tx.get(Ticket, key).set({ subject }))),
  )
}

export async function keysFor(app: Application, text: string, prefix = 'a/'): Promise<string[]> {
  return (await app.search(Ticket, 'text', prefix, text)).map(({ key }) => key)
}

/** The score of each match, computed without an index. */
export function scan(
  rows: readonly { key: string; state: StateOf<typeof Ticket> }[],
  text: string,
): Map<string, number> {
  const query = wordsOf(text)
  const terms = [
    ...[...new Set(query.slice(0, -1))].map(wanted => (word: string) => Number(word === wanted)),
    ...query
      .slice(-1)
      .map(start => (word: string) => (word === start ? 1 : word.startsWith(start) ? 0.5 : 0)),
  ]
  const sum = (numbers: number[]): number => numbers.reduce((total, one) => total + one, 0)
  const texts = rows.map(({ key, state }) => {
    const [subject, body] = [wordsOf(state.subject), wordsOf(state.body)]
    const counts = terms.map(term => 3 * sum(subject.map(term)) + sum(body.map(term)))
    return { key, counts, length: subject.length + body.length + 1 }
  })
  const meanLength = sum(texts.map(({ length }) => length)) / texts.length
  const scoreOf = (count: number, term: number, length: number): number => {
    const having = texts.filter(({ counts }) => counts[term] !== 0).length
    const rarity = Math.log(1 + (texts.length - having + 0.5) / (having + 0.5))
    return (rarity * count * 2.2) / (count + 1.2 * (0.25 + (0.75 * length) / meanLength))
  }
  return new Map(
    texts
      .filter(({ counts }) => !counts.includes(0))
      .map(({ key, counts, length }) => [
        key,
        sum(counts.map((count, term) => scoreOf(count, term, length))),
      ]),
  )
}
