/** The time axis of a trace in a terminal. Long stretches in which nothing begins or ends are folded. */
import { placeOf, type Stretch, stretchesOf } from '@synod/cluster/recording/stretches.ts'
import { preciseDuration } from '@synod/cluster/text/format.ts'

/** Columns for the length of a fold. */
const foldColumns = 9

export class TimeAxis {
  readonly columns: number
  readonly #stretches: readonly Stretch[]

  /** `moments`: the begins and ends of everything on the axis, in any order. */
  constructor(moments: readonly number[], columns: number) {
    this.columns = columns
    this.#stretches = stretchesOf(moments, columns, foldColumns)
  }

  column(atMs: number): number {
    return Math.max(0, Math.min(this.columns - 1, Math.floor(placeOf(this.#stretches, atMs))))
  }

  /** Draws a bar. Folded time is shown as a dotted line. */
  bar(fromMs: number, toMs: number, filling: string): string {
    const first = this.column(fromMs)
    const last = Math.max(first, this.column(toMs) - (toMs > fromMs ? 1 : 0))
    let text = ' '.repeat(first)
    for (let at = first; at <= last; at++) text += this.#isFolded(at) && last > first ? '┄' : filling
    return text
  }

  /** The line above the bars: 0, the length of folded stretches, and the marked moment. */
  scale(markMs: number, mark: string): string {
    const line = new Array<string>(this.columns).fill(' ')
    const put = (at: number, text: string) => {
      const from = Math.max(0, Math.min(at, this.columns - text.length))
      const isFree = line.slice(Math.max(0, from - 1), from + text.length + 1).every(one => one === ' ')
      if (isFree) for (const [index, letter] of [...text].entries()) line[from + index] = letter
    }
    for (const { fromMs, toMs, at, width, isFolded } of this.#stretches) {
      const length = preciseDuration(toMs - fromMs)
      if (isFolded) put(Math.round(at + (width - length.length) / 2), length)
    }
    put(0, '0')
    put(this.column(markMs) - mark.length, mark)
    return line.join('').trimEnd()
  }

  #isFolded(column: number): boolean {
    return this.#stretches.some(
      ({ at, width, isFolded }) => isFolded && column >= at && column + 1 <= at + width,
    )
  }
}
