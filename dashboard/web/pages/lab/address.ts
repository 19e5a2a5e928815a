/** The part of the address after `#`: lesson and version, protocol, trouble, and the choices so far. */
import { type Lesson, lessons } from '@synod/cli/lab'
import { useSyncExternalStore } from 'react'

export type Place =
  | {
      readonly page: 'questions'
      /** Its table is shown; the others in a row. */
      readonly lesson: Lesson
      readonly problem?: string
    }
  | { readonly page: 'time'; readonly lesson: Lesson }
  | {
      readonly page: 'steps'
      readonly lesson: Lesson
      readonly protocol: string
      readonly trouble: string
      readonly taken: readonly number[]
      /** The link is of another version of the lesson, so its choices mean nothing any more. */
      readonly isOld: boolean
    }

const [first] = lessons as readonly [Lesson, ...Lesson[]]

/** `#commit@1/3pc/late/0.4.1`. What cannot be read leads to the questions, which say what it was. */
export function placeIn(hash: string): Place {
  const [name = '', protocol, trouble, choices = ''] = hash.replace(/^#/, '').split('/')
  if (name === '') return { page: 'questions', lesson: first }
  const [key, version] = name.split('@')
  const lesson = lessons.find(one => one.name === key)
  if (lesson === undefined) return unread(name)
  if (protocol === undefined) return { page: 'questions', lesson }
  if (protocol === 'time' && lesson.overTime !== undefined) return { page: 'time', lesson }
  if (!Object.hasOwn(lesson.protocols, protocol)) return unread(protocol)
  if (trouble === undefined || !Object.hasOwn(lesson.troubles, trouble)) return unread(trouble ?? '')
  const isOld = version !== String(lesson.version)
  const taken = isOld || choices === '' ? [] : choices.split('.').map(Number)
  if (!taken.every(Number.isSafeInteger)) return unread(choices)
  return { page: 'steps', lesson, protocol, trouble, taken, isOld }
}

function unread(part: string): Place {
  return { page: 'questions', lesson: first, problem: `Invalid link: “${part}” was not found.` }
}

export function hashOf({ name, version }: Lesson, ...parts: readonly (string | readonly number[])[]): string {
  const texts = parts.map(part => (typeof part === 'string' ? part : part.join('.')))
  return `#${[`${name}@${version}`, ...texts.filter(text => text !== '')].join('/')}`
}

/** As the address bar has it now. */
export function usePlace(): Place {
  return placeIn(useSyncExternalStore(follow, () => location.hash))
}

function follow(changed: () => void): () => void {
  addEventListener('hashchange', changed)
  return () => removeEventListener('hashchange', changed)
}

/** Steps replace each other in the browser's history, so that its way back leads to the table. */
export function goTo(hash: string, isStep = false): void {
  if (!isStep) location.hash = hash
  else {
    history.replaceState(history.state, '', hash)
    dispatchEvent(new Event('hashchange'))
  }
}
