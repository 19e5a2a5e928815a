/** Searches the lessons whose names it gets, and tells the page what it finds. */
import './buffer.ts'
import { search } from './searches.ts'

/** So many that a slow machine finds the same troubles as a fast one. */
const patience = { maxMs: 10_000, minStates: 20_000 }

addEventListener('message', ({ data }: MessageEvent<string>) => {
  search(data, patience, finding => postMessage(finding))
})
