/** Serves the built pages from memory, so that a newer build may replace the files at any time. */
import { readdirSync, readFileSync } from 'node:fs'
import { extname, join } from 'node:path'

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.txt': 'text/plain; charset=utf-8',
  '.woff2': 'font/woff2',
  '.svg': 'image/svg+xml',
}

/** Nothing is fetched from elsewhere, and no page may frame this one. */
const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self' 'unsafe-inline'",
  "font-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ')

/** Names of assets hold a hash of their content. */
const forever = 'public, max-age=31536000, immutable'

export class Pages {
  #files: ReadonlyMap<string, Buffer<ArrayBuffer>> = new Map()

  /** `folder`: a finished build. */
  open(folder: string): void {
    const names = readdirSync(folder, { recursive: true, withFileTypes: true }).filter(one => one.isFile())
    this.#files = new Map(
      names.map(({ parentPath, name }) => {
        const file = join(parentPath, name)
        return [file.slice(folder.length), readFileSync(file)]
      }),
    )
  }

  /**
   * Undefined until the pages are built. Every page begins with the same document, which names its assets relative to
   * `path`: a proxy may have taken away the begin of the address.
   */
  start(path: string): Response | undefined {
    const file = this.#files.get('/index.html')
    const toRoot = '../'.repeat(path.split('/').length - 2) || './'
    const text = file?.toString().replaceAll('"./assets/', `"${toRoot}assets/`)
    return text === undefined ? undefined : this.#send('/index.html', Buffer.from(text), 'no-cache')
  }

  asset(path: string): Response | undefined {
    const file = this.#files.get(path)
    return file === undefined ? undefined : this.#send(path, file, forever)
  }

  #send(path: string, file: Buffer<ArrayBuffer>, cached: string): Response {
    return new Response(file, {
      headers: {
        'Content-Type': types[extname(path)] ?? 'application/octet-stream',
        'Cache-Control': cached,
        'Content-Security-Policy': policy,
        'X-Content-Type-Options': 'nosniff',
        'Referrer-Policy': 'no-referrer',
      },
    })
  }
}
