/** A small application whose log does not reach back to its data, and ways to damage its files. */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { Chat, numbers } from '../../data/collections/chat.fixture.ts'
import { actor } from '../../data/model/actors/definition.ts'
import { counter } from '../../index.ts'
import { join } from './join.ts'

export type App = Awaited<ReturnType<typeof join>>

export const Doc = actor({
  type: 'docs',
  state: () => ({ text: '', views: counter(0) }),
  index: { title: doc => `indexed ${doc.text.slice(0, 6)}`.padEnd(150, '-') },
  on: {
    set(doc, text: string) {
      doc.text = text
      doc.views.add(1)
    },
    text: doc => doc.text,
  },
})

export const options = { actors: [Doc, Chat], deadlineMs: 60_000 }
export const ids: readonly string[] = numbers(60, 10).map(number => `d/${number}`)
export const textFor = (id: string): string => `<${id}>`.padEnd(400, '.')
export const messages: readonly string[] = numbers(40).map(number => `message ${number} `.padEnd(400, '.'))

export async function withApp<Result>(
  settings: Omit<Parameters<typeof join>[0], 'actors'>,
  use: (app: App) => Promise<Result>,
): Promise<Result> {
  const app = await join({ ...options, ...settings })
  return use(app).finally(app.leave)
}

/** Creates the backup `FOLDER/own.synod`, and restores it to `FOLDER/data`. */
export async function createData(folder: string, then: (app: App) => Promise<unknown>): Promise<void> {
  const restore = `${folder}/own.synod`
  await withApp({ data: `${folder}/original` }, async app => {
    await Promise.all(ids.map(id => app.get(Doc, id).set(textFor(id))))
    await app.get(Chat, 'c').postAll(messages)
    await app.backup(restore)
  })
  await withApp({ data: `${folder}/data`, restore }, then)
}

/** The IDs that a query of the index does not find. */
export async function missingIds(app: App): Promise<string[]> {
  const found = await Promise.all(ids.map(id => app.find(Doc, 'title', `indexed <${id}>`.padEnd(150, '-'))))
  return ids.filter((id, at) => found[at]?.[0]?.state.text !== textFor(id))
}

export const stateFileIn = (data: string): string => globSync(`${data}/state/app.0.*.db`)[0] as string

/** Overwrites every occurrence of the text. */
export function overwrite(file: string, text: string, replacement = '?'.repeat(text.length)): void {
  const contents = readFileSync(file, 'latin1')
  if (!contents.includes(text)) throw new Error(`${file} does not contain ${text}`)
  writeFileSync(file, contents.replaceAll(text, replacement), 'latin1')
}

export function zeroPage(file: string, page: number): void {
  writeFileSync(file, readFileSync(file).fill(0, page * 4_096, (page + 1) * 4_096))
}
