/** Reads the options of `join` that a deployment provides, such as the Helm chart. */

import { readFileSync } from 'node:fs'
import { errorMessage } from '@synod/runtime/errors'
import { usageError } from '@synod/runtime/protocol'
import type { JoinOptions } from './join-options.ts'

/**
 * Returns options for `join` from environment variables, so that one program runs alone in development and as a member
 * in production. The Helm chart sets these variables. Unset or empty ones add no options.
 *
 * - `SYNOD_OPTIONS`: a JSON object with options such as `name`, `members`, `data`, `tls` and `backup`.
 * - `SYNOD_SECRET_FILE`, `SYNOD_ACCEPTED_SECRET_FILE`: files with `secret` and `acceptedSecret`.
 *
 * Throws a `TypeError` if the JSON is invalid or a file cannot be read. `join` validates the options.
 *
 * @example
 * const app = await join({ actors: [Counter], data: 'data', server, ...optionsFromEnvironment() })
 */
export function optionsFromEnvironment(): Partial<JoinOptions> {
  const secret = secretFrom('SYNOD_SECRET_FILE')
  const acceptedSecret = secretFrom('SYNOD_ACCEPTED_SECRET_FILE')
  return {
    ...parseOptions(process.env.SYNOD_OPTIONS?.trim() || '{}'),
    ...(secret !== undefined && { secret }),
    ...(acceptedSecret !== undefined && { acceptedSecret }),
  }
}

function parseOptions(text: string): Partial<JoinOptions> {
  let options: unknown
  try {
    options = JSON.parse(text)
  } catch {
    // The parser's message would quote the text, which may contain a secret.
    throw usageError(
      'SYNOD_OPTIONS is not valid JSON: check that the shell or service manager keeps its quotes',
    )
  }
  if (typeof options !== 'object' || options === null || Array.isArray(options))
    throw usageError('SYNOD_OPTIONS must be a JSON object, such as {"data":"/var/lib/app"}')
  return options
}

/** Reads the file as `--secret-file` does, so that commands derive the same token from it. */
function secretFrom(variable: string): string | undefined {
  const path = process.env[variable]
  if (!path) return undefined
  try {
    return readFileSync(path, 'utf8').trim()
  } catch (cause) {
    throw usageError(`${variable} cannot be read: ${errorMessage(cause)}`, { cause })
  }
}
