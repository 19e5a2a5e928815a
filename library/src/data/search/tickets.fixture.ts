/** A searchable type, and a search that scans all of its actors. */
import { type Application, actor, type StateOf } from '../../index.ts'
import { type Stem, termsOf, wordsOf } from './model/words.ts'

export const Ticket = actor({
  type: 'tickets',
  state: () => ({ subject: '', body: '', votes: 0 }),
  search: {
    text: { subject: 3, body: 1 },
    voted: { fields: { subject: 3, body: 1 }, filters: ['votes'] },
  },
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

/** The score of each match among these texts, computed without an index. Each text comes with its weight. */
export function scanner(
  rows: readonly { key: string; texts: readonly (readonly [string, number])[] }[],
  stem?: Stem,
): (text: string) => Map<string, number> {
  const sum = (numbers: number[]): number => numbers.reduce((total, one) => total + one, 0)
  const documents = rows.map(({ key, texts }) => ({
    key,
    words: texts.flatMap(([text, weight]) => wordsOf(text, stem).map(word => ({ word, weight }))),
  }))
  const meanLength = sum(documents.map(({ words }) => words.length + 1)) / rows.length
  const rarityOf = (having: number): number => Math.log(1 + (rows.length - having + 0.5) / (having + 0.5))
  return text => {
    const terms = termsOf(text, stem)
    const scoresByTerm = terms.map(({ exact, others, prefix }) => {
      const shareOf = (word: string): number =>
        word === exact ? 1 : others.includes(word) || (prefix && word.startsWith(prefix)) ? 0.5 : 0
      const counts = documents.map(({ words }) =>
        sum(words.map(({ word, weight }) => weight * shareOf(word))),
      )
      const rarity = rarityOf(counts.filter(count => count > 0).length) / rarityOf(0) / terms.length
      return documents.map(({ words }, at) => {
        const count = counts[at] as number
        const bm25 = (rarity * count) / (count + 1.2 * (0.25 + (0.75 * (words.length + 1)) / meanLength))
        return Number(words.some(({ word }) => word === exact)) + bm25
      })
    })
    return new Map(
      documents.flatMap(({ key }, at) => {
        const scores = scoresByTerm.map(all => all[at] as number)
        return scores.length === 0 || scores.includes(0) ? [] : [[key, sum(scores)]]
      }),
    )
  }
}

export function scan(
  rows: readonly { key: string; state: StateOf<typeof Ticket> }[],
  text: string,
): Map<string, number> {
  return scanner(
    rows.map(({ key, state }) => ({
      key,
      texts: [
        [state.subject, 3],
        [state.body, 1],
      ],
    })),
  )(text)
}
