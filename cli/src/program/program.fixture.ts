/** Runs the command line in the test's own process, with nodes whose answers the test defines. */
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { vi } from 'vitest'
import { setEntryPoints } from '../admin-client/node-routes.ts'
import { run } from './program.ts'

/** Runs a command in this process, and captures its output. */
export async function cluster(...argv: string[]) {
  let out = ''
  let err = ''
  vi.spyOn(process.stdout, 'write').mockImplementation(text => {
    out += String(text)
    return true
  })
  vi.spyOn(process.stderr, 'write').mockImplementation(text => {
    err += String(text)
    return true
  })
  process.exitCode = undefined
  try {
    return { code: await run(argv), out, err: err.trim() }
  } finally {
    process.exitCode = undefined
    setEntryPoints([])
    vi.restoreAllMocks()
  }
}

/**
 * A node `n1`, alone in its cluster. It answers by method and path, without the query. Any other request gets 404.
 */
export async function fakeNode(answers: Readonly<Record<string, unknown>>) {
  const asked: string[] = []
  const bodies: string[] = []
  const server = createServer(async (request, response) => {
    const what = `${request.method} ${request.url?.split('?')[0]}`
    asked.push(what)
    if (answers[what] === 'hang up') {
      request.socket.destroy()
      return
    }
    const body = Buffer.concat(await request.toArray()).toString()
    if (body !== '') bodies.push(body)
    const builtIn: typeof answers = {
      'GET /admin/status': { nodes: [{ id: 'n1', url }] },
      'GET /healthz': { node: 'n1' },
    }
    const answer = builtIn[what] ?? answers[what]
    response.statusCode = answer === undefined ? 404 : statusOf(answer)
    response.setHeader('Content-Type', 'application/json')
    response.end(JSON.stringify(answer ?? { detail: `${what} is not here` }))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { url, asked, bodies, close: () => server.close() }
}

/** Problem details carry their own status. */
function statusOf(answer: unknown): number {
  const isProblem = typeof answer === 'object' && answer !== null && 'detail' in answer && 'status' in answer
  return isProblem ? Number(answer.status) : 200
}
