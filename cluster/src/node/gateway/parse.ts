/** Validates input against its schema. An error is one sentence that names the field and its valid values. */
import { placeAt } from '@synod/runtime/protocol'
import { z } from 'zod'
import { nearest, suggestion } from '../../config/suggestions.ts'
import { HttpProblem } from './problem.ts'

/** Throws a `HttpProblem` that names the place: `operations[2].amount: must be an integer …`. */
export function parse<Output>(schema: z.ZodType<Output>, input: unknown): Output {
  const parsed = schema.safeParse(input, { error: sentence })
  if (parsed.success) return parsed.data
  const { issues } = parsed.error
  const [issue] = issues
  if (issue === undefined) throw new HttpProblem('the body does not have the expected form')
  const place = issue.path.length === 0 ? 'body' : placeAt(issue.path)
  throw new HttpProblem(
    issue.message === isMissing
      ? `${place} is missing${mistaken(issue.path, issues)}`
      : `${place}: ${issue.message}`,
  )
}

type Issue = z.core.$ZodIssue
type RawIssue<Kind extends Issue = Issue> = z.core.$ZodRawIssue<Kind>

const isMissing = 'is missing'

/** The gateway's own message, if the schema has none. Undefined leaves it to zod. */
function sentence(issue: RawIssue): string | undefined {
  const { input } = issue
  switch (issue.code) {
    case 'invalid_type':
      if (input === undefined) return isMissing
      return issue.expected === 'int'
        ? 'must be a whole number'
        : `must be ${withArticle(issue.expected)}, not ${kindOf(input)}`
    case 'invalid_value':
      return input === undefined ? isMissing : unknownName('value', input, issue.values.map(String))
    case 'invalid_union':
      return input === undefined ? isMissing : noSuchVariant(issue)
    case 'unrecognized_keys':
      return unknownKey(issue)
    case 'too_small':
      return tooSmall(issue)
    case 'too_big':
      return tooBig(issue)
    default:
      return undefined
  }
}

/** For a union whose variants differ in one member. */
function noSuchVariant({ discriminator, options, input }: RawIssue<z.core.$ZodIssueInvalidUnion>) {
  if (discriminator === undefined || !Array.isArray(options)) return undefined
  const named = (input as Readonly<Record<string, unknown>>)[discriminator]
  return unknownName(discriminator, named, options.map(String))
}

function unknownKey({ keys: [key = ''], inst }: RawIssue<z.core.$ZodIssueUnrecognizedKeys>): string {
  const known = inst instanceof z.ZodObject ? Object.keys(inst.shape) : []
  return `unknown key ${JSON.stringify(key.slice(0, 40))}; ${suggestion(key, known)}`
}

/** `there is no operation "putt"; it must be one of get, put; did you mean "put"?` */
export function unknownName(what: string, name: unknown, known: readonly string[]): string {
  const all = `must be one of ${known.join(', ')}`
  if (typeof name !== 'string') return all
  const near = nearest(name, known)
  const meant = near === undefined ? '' : `; did you mean ${JSON.stringify(near)}?`
  return `there is no ${what} ${JSON.stringify(name.slice(0, 40))}; it ${all}${meant}`
}

function tooSmall({ origin, minimum, inclusive }: RawIssue<z.core.$ZodIssueTooSmall>): string {
  const bound = inclusive === false ? `more than ${minimum}` : `at least ${minimum}`
  if (origin === 'string') return minimum === 1 ? 'must not be empty' : `must have ${bound} characters`
  return origin === 'array' ? `must have ${bound} ${entries(minimum)}` : `must be ${bound}`
}

function tooBig({ origin, maximum, inclusive }: RawIssue<z.core.$ZodIssueTooBig>): string {
  const bound = inclusive === false ? `less than ${maximum}` : `at most ${maximum}`
  if (origin === 'string') return `must have ${bound} characters`
  return origin === 'array' ? `must have ${bound} ${entries(maximum)}` : `must be ${bound}`
}

function entries(count: number | bigint): string {
  return count === 1 ? 'entry' : 'entries'
}

const kinds: Readonly<Record<string, string>> = {
  array: 'a list',
  record: 'an object',
  boolean: 'true or false',
}

function withArticle(kind: string): string {
  return kinds[kind] ?? `${kind.startsWith('o') ? 'an' : 'a'} ${kind}`
}

function kindOf(input: unknown): string {
  if (input === null || typeof input === 'boolean' || Number.isNaN(input)) return String(input)
  return withArticle(Array.isArray(input) ? 'array' : typeof input)
}

/** The unknown keys beside the missing one: one of them may be a misspelling. */
function mistaken(path: Issue['path'], issues: readonly Issue[]): string {
  const beside = placeAt(path.slice(0, -1))
  const keys = issues.flatMap(issue =>
    issue.code === 'unrecognized_keys' && placeAt(issue.path) === beside ? issue.keys : [],
  )
  if (keys.length === 0) return ''
  const missing = String(path.at(-1))
  const near = nearest(missing, keys)
  const shown = JSON.stringify((near ?? keys[0] ?? '').slice(0, 40))
  return `; unknown key ${shown}${near === undefined ? '' : `; did you mean ${JSON.stringify(missing)}?`}`
}
