/** Reads the instruction counts that callgrind has written, and names the code that V8 has generated. */

/** Instructions by function. */
export type Counts = Map<string, number>

export const parts = ['work', 'collector', 'compiler'] as const
export type Part = (typeof parts)[number]

interface Code {
  readonly start: number
  readonly end: number
  readonly name: string
}

const compiler =
  /compiler::|maglev::|baseline::|interpreter::|Zone|Assembler|(?<!Json)Parser(Base)?::|Scanner::/
const collector =
  /Scaveng|Marking|MarkCompact|Sweep|Evacuat|heap::base|IterateObject|BodyDescriptor|RememberedSet|PointersUpdating|RecordMigratedSlot|LiveObjectRange|OnMoveEvent|SizeFromMap/

/** V8's collector and compilers run at points that small changes move, so their instructions are counted apart. */
export function partOf(name: string): Part {
  if (name.startsWith('JS ')) return 'work'
  if (compiler.test(name)) return 'compiler'
  return collector.test(name) ? 'collector' : 'work'
}

/** `perfMap`: the file of `node --perf-basic-prof`. Where V8 has reused an address, the last function counts. */
export function namesOfCode(perfMap: string): (address: number) => string {
  const pageBytes = 4_096
  const pages = new Map<number, Code[]>()
  for (const [, hexStart = '', hexSize = '', label = ''] of perfMap.matchAll(/^(?:0x)?(\w+) (\w+) (.*)$/gm)) {
    // Without the tier, the folder and the position, a function has the same name in two commits.
    const name = `JS ${label.replace(/^\w+:[~^+*']*|\S*\/|(:\d+)+$/g, '')}`
    const start = Number.parseInt(hexStart, 16)
    const code = { start, end: start + Number.parseInt(hexSize, 16), name }
    for (let page = Math.floor(start / pageBytes); page * pageBytes < code.end; page++)
      pages.set(page, [code, ...(pages.get(page) ?? [])])
  }
  return address =>
    pages.get(Math.floor(address / pageBytes))?.find(({ start, end }) => start <= address && address < end)
      ?.name ?? 'JS without a name'
}

/** `dump`: a file of callgrind, with the uncompressed address of each instruction. */
export function countsIn(dump: string, nameAt: (address: number) => string): Counts {
  const counts: Counts = new Map()
  let owner = ''
  let isCall = false
  for (const line of dump.split('\n')) {
    if (line.startsWith('fn=')) owner = line.slice('fn='.length).replace(/'\d+$|\((?!anonymous).*/, '')
    else if (line.startsWith('calls=')) isCall = true
    else if (line.startsWith('0x')) {
      const [address = 0, instructions = 0] = line.split(' ').map(Number)
      const name = owner.startsWith('0x') ? nameAt(address) : owner
      // The line after a call has the cost of the callee, which has its own lines.
      if (!isCall) counts.set(name, (counts.get(name) ?? 0) + instructions)
      isCall = false
    }
  }
  return counts
}
