/** Lists of names, in two versions. Each can read the names of the other. */
import { actor } from '@synod/library'

export const sheets = ['a', 'b', 'c', 'd'].map(name => `sheets/${name}`)
/** The last names only, so that the rows stay short. More than are added at once. */
const maxNames = 100

export const Sheet = actor({
  type: 'sheets',
  state: () => ({ names: [] as string[] }),
  on: {
    sign(sheet, { by }: { by: string }) {
      sheet.names = [...sheet.names.slice(1 - maxNames), by]
    },
    names: sheet => sheet.names,
  },
})

/** The same with other code, as a deploy brings it. */
export const NextSheet = actor({
  type: 'sheets',
  state: () => ({ names: [] as string[], isNext: false }),
  on: {
    sign(sheet, { by }: { by: string }) {
      sheet.names = [...sheet.names.slice(1 - maxNames), by]
      sheet.isNext = true
    },
  },
})
