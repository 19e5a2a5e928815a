/** Names for `record --anonymous`: equal within one file, so that stories can still be followed, and random otherwise. */

import { createHmac, randomBytes } from 'node:crypto'
import { reportingClient } from '@synod/cluster/recording/origin.ts'
import type { Json } from '@synod/runtime/protocol'
import type { Anonymizer, Noted, Requested } from '@synod/runtime/recording'

/** Attributes of notes that may quote keys. */
const quoting: ReadonlySet<string> = new Set(['error', 'failed', 'key', 'items', 'problem'])
/** Sections of the notes for each second, whose entries are called like transactions or keys. */
const named: ReadonlySet<string> = new Set(['waits', 'inDoubt', 'promised'])

export class Pseudonyms implements Anonymizer {
  readonly #secret = randomBytes(32)

  session(name: string): string {
    return name === '' ? '' : `s-${this.#hash(name)}`
  }

  /** Keeps the parts that the route has, and the keyspace. */
  path({ route, path, status, client }: Requested): string {
    // The path of an application's call is a key, without a keyspace.
    if (status === 0 && (client === 'application' || client === reportingClient))
      return path && this.#key(path)
    const parts = path.split('/')
    // `kv/a` on the client socket
    if (status === 0 && !path.startsWith('/')) {
      return [parts[0], ...(parts.length > 1 ? [this.#key(parts.slice(1).join('/'))] : [])].join('/')
    }
    const forms = route.slice(route.indexOf(' ') + 1).split('/')
    return parts.map((part, at) => (isPublic(part, forms[at]) ? part : this.#key(part))).join('/')
  }

  attributes({ attributes }: Noted): Noted['attributes'] {
    return this.#object(attributes, false)
  }

  #object(object: { readonly [name: string]: Json }, areNames: boolean): Record<string, Json> {
    return Object.fromEntries(
      Object.entries(object).map(([name, value]) => [
        areNames ? this.#item(name) : name,
        this.#value(value, areNames ? '' : name),
      ]),
    )
  }

  #value(value: Json, name: string): Json {
    if (typeof value === 'string') {
      return quoting.has(name) || name === 'holders' || name === 'cut' ? this.#item(value) : value
    }
    if (Array.isArray(value)) return value.map(one => this.#value(one, name))
    return typeof value === 'object' && value !== null
      ? this.#object(value as { readonly [name: string]: Json }, named.has(name))
      : value
  }

  /** `session:7` or `stock/apple`. */
  #item(text: string): string {
    const [, session, sequence] = /^(.+):(\d+)$/.exec(text) ?? []
    if (session !== undefined) return `${this.session(session)}:${sequence}`
    const slash = text.indexOf('/')
    return slash > 0 && !text.includes(' ')
      ? `${text.slice(0, slash)}/${this.#key(text.slice(slash + 1))}`
      : this.#key(text)
  }

  #key(text: string): string {
    return text === '' ? '' : `k-${this.#hash(decoded(text))}`
  }

  #hash(text: string): string {
    return createHmac('sha256', this.#secret).update(text).digest('hex').slice(0, 12)
  }
}

function isPublic(part: string, form: string | undefined): boolean {
  return part === form || form === ':keyspace'
}

/** A key is encoded in paths, and plain in notes. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch (error) {
    if (error instanceof URIError) return text
    throw error
  }
}
