/** OTLP in JSON. */
import type { Format, List } from './batch-decoder.ts'

export const jsonFormat: Format = {
  split: splitJson,
  decode: message => JSON.parse(message.toString().replace(/^\ufeff/, '')),
}

const quote = 0x22
const backslash = 0x5c
const comma = 0x2c
const listBegin = 0x5b
const listEnd = 0x5d
const objectBegin = 0x7b
const objectEnd = 0x7d

/** Looks only at texts, brackets and commas: whoever decodes the parts finds all errors. */
function splitJson(message: Buffer, list: List, take: (element: Buffer) => void): Buffer {
  const rest: Buffer[] = []
  let copied = 0
  let depth = 0
  let name = ''
  /** Where the present element begins; 0 outside the list. */
  let begin = 0
  for (let at = 0; at < message.length; at++) {
    const byte = message[at]
    if (byte === quote) {
      const end = endOfText(message, at)
      if (depth === 1) name = message.toString('latin1', at + 1, Math.min(end, at + 20))
      at = end
    } else if (byte === listBegin || byte === objectBegin) {
      depth += 1
      if (depth !== 2 || byte !== listBegin || name !== list) continue
      begin = at + 1
      rest.push(message.subarray(copied, begin))
    } else if (byte === listEnd || byte === objectEnd) {
      depth -= 1
      if (depth !== 1 || begin === 0) continue
      const last = message.subarray(begin, at)
      if (message[begin - 1] === comma || last.toString().trim() !== '') take(last)
      begin = 0
      copied = at
    } else if (byte === comma && depth === 2 && begin > 0) {
      take(message.subarray(begin, at))
      begin = at + 1
    }
  }
  return Buffer.concat([...rest, message.subarray(copied)])
}

function endOfText(message: Buffer, begin: number): number {
  let at = begin + 1
  while (at < message.length && message[at] !== quote) at += message[at] === backslash ? 2 : 1
  return at
}
