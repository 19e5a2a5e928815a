/**
 * Selects the records of some requests from the recordings of all nodes, by the rules of the archiver. A reader
 * then decodes only these records, which may be a small share of a busy node's.
 */
import { Copier } from './copier.ts'
import { BlockWriter } from './format/block-writer.ts'
import { RawBlock, type RawRecord } from './format/raw-block.ts'
import { BlockReader } from './format/reader.ts'
import type { Requested } from './format/records.ts'
import { Selection } from './selection.ts'

interface RecordedProcess {
  readonly last: BlockReader
  readonly blocks: readonly RawBlock[]
  readonly selection: Selection
}

const blockWords = 1 << 16

/** `blocks`: those of each process in the order of writing. `pause` is awaited after each block of each pass. */
export async function selectTraces(
  blocks: readonly BlockReader[],
  requests: readonly Pick<Requested, 'process' | 'event'>[],
  pause: () => Promise<void>,
): Promise<BlockReader[]> {
  const processes = [...Map.groupBy(blocks, block => block.process)].map(
    ([process, own]): RecordedProcess => {
      const selection = new Selection()
      selection.allNotes = true
      for (const request of requests) if (request.process === process) selection.events.add(request.event)
      // A raw block must be aligned, which a copy is.
      const raw = own.map(({ source }) => new RawBlock(new Uint8Array(source)))
      return { last: own.at(-1) as BlockReader, blocks: raw, selection }
    },
  )
  const share = (): void => {
    for (const { selection } of processes) for (const other of processes) selection.merge(other.selection)
  }
  // The node that served a request knows its calls and transactions, and only the leaders know their slots.
  for (const { blocks, selection } of processes.filter(({ selection }) => selection.events.size > 0)) {
    await scan(blocks, pause, (block, record) => {
      selection.follow(block, record)
      selection.findShared(block, record)
    })
  }
  share()
  for (const { blocks, selection } of processes)
    await scan(blocks, pause, (block, record) => selection.findShared(block, record))
  share()
  const selected: BlockReader[] = []
  for (const process of processes) selected.push(...(await copySelected(process, pause)))
  return selected
}

async function copySelected(
  { last, blocks, selection }: RecordedProcess,
  pause: () => Promise<void>,
): Promise<BlockReader[]> {
  const copies: BlockReader[] = []
  const target = new BlockWriter({
    words: blockWords,
    first: 1,
    // The wall clock may have been set between two blocks, so all times are relative to the last one.
    clock: { monotonicMs: () => last.monotonicMs, wallMs: () => last.beganMs },
    about: () => last.about,
    sink: { write: (_sequence, _offset, bytes) => copies.push(new BlockReader(new Uint8Array(bytes))) },
  })
  const copier = new Copier(selection, target)
  await scan(blocks, pause, (block, record) => copier.see(block, record))
  target.flush()
  return copies
}

async function scan(
  blocks: readonly RawBlock[],
  pause: () => Promise<void>,
  visit: (block: RawBlock, record: RawRecord) => void,
): Promise<void> {
  for (const block of blocks) {
    const see = (record: RawRecord): void => visit(block, record)
    block.each(Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY, run => block.eachOf(run, see))
    await pause()
  }
}
