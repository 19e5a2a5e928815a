/** Rejects listening on a non-loopback address without an access token. */
import { isLoopback } from '../../../config/endpoint.ts'
import { exitCode, Failure } from '../../../process/failure.ts'

const inFile = 'and in the configuration file: access: { tokenFile: token }'

/** Throws `Failure`. `token`: the token or its file; undefined if there is none. `remedy`: the line that uses one. */
export function checkListenAddress(host: string, token: string | undefined, remedy: string = inFile): void {
  if (isLoopback(host) || token !== undefined) return
  const lines = [
    `listening on ${host} allows remote connections, and no access token is set. Create and configure one:`,
    '  openssl rand -hex 32 > token',
    `  ${remedy}`,
    'or listen on 127.0.0.1',
  ]
  throw new Failure(lines.join('\n'), exitCode.usage)
}
