/** What the search has found so far. It runs in a worker, once for each lesson. */
import type { Lesson, Trial, Verdict } from '@synod/cli/lab'
import { createContext, useContext, useSyncExternalStore } from 'react'
import { SharedValue } from '../../hooks/shared-value.ts'
import { search } from './searches.ts'

export interface Cell {
  readonly lesson: string
  readonly protocol: string
  readonly trouble: string
  readonly states: number
  /** Undefined while it is being searched. */
  readonly result?: Verdict['result']
  readonly bound?: Verdict['bound']
  readonly harm?: FoundHarm | undefined
}

export interface FoundHarm {
  readonly words: string
  readonly steps: number
  /** The choices that lead there. */
  readonly taken: readonly number[]
}

export interface FoundTrial {
  readonly lesson: string
  readonly protocol: string
  readonly away: string
  readonly trial: Trial
}

export type Finding = Cell | FoundTrial

/** Where the lab is shown: in a dashboard, or as a file alone. */
export interface Host {
  startWorker(): Worker
  /** Whether stories can be played here. */
  readonly hasCluster: boolean
  /** How the user invokes the CLI, for commands that can be copied. */
  readonly command: string
}

export const HostContext = createContext<Host>({
  startWorker: () => {
    throw new Error('the lab has no host')
  },
  hasCluster: false,
  command: 'synod',
})

/** Immutable, so that React sees each change. */
export class Findings {
  readonly #cells = new Map<string, Cell>()
  readonly #trials = new Map<string, Trial>()

  cell(protocol: string, trouble: string): Cell | undefined {
    return this.#cells.get(`${protocol}/${trouble}`)
  }

  trial(protocol: string, away: string): Trial | undefined {
    return this.#trials.get(`${protocol}/${away}`)
  }

  /** The same findings, and one more. */
  with(finding: Finding): Findings {
    const next = new Findings()
    for (const [key, cell] of this.#cells) next.#cells.set(key, cell)
    for (const [key, trial] of this.#trials) next.#trials.set(key, trial)
    if ('trial' in finding) next.#trials.set(`${finding.protocol}/${finding.away}`, finding.trial)
    else next.#cells.set(`${finding.protocol}/${finding.trouble}`, finding)
    return next
  }
}

const none = new Findings()
const stores = new Map<string, SharedValue<Findings>>()
let worker: Worker | undefined

export function useFindings({ name }: Lesson): Findings {
  const { startWorker } = useContext(HostContext)
  const store = stores.get(name) ?? begin(name, startWorker)
  return useSyncExternalStore(store.subscribe, store.get) ?? none
}

/** Lessons are searched in the order in which somebody asks for them. */
function begin(lesson: string, start: Host['startWorker']): SharedValue<Findings> {
  const empty = new SharedValue<Findings>()
  stores.set(lesson, empty)
  try {
    worker ??= listeningTo(start())
    worker.postMessage(lesson)
  } catch {
    searchHere(lesson)
  }
  return empty
}

function listeningTo(started: Worker): Worker {
  started.addEventListener('message', ({ data }: MessageEvent<Finding>) => found(data))
  // Some browsers start no worker from a file.
  started.addEventListener('error', () => [...stores.keys()].forEach(searchHere))
  return started
}

function found(finding: Finding): void {
  const store = stores.get(finding.lesson)
  store?.set((store.get() ?? none).with(finding))
}

/** For each cell of the table. The page stands still meanwhile. */
const patienceHere = { maxMs: 1_000, minStates: 0 }

/** Without a worker, the page searches in its pauses, and not as far. */
function searchHere(lesson: string): void {
  search(lesson, patienceHere, found)
}
